# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: zookeeper_quorum_loss
title: Restore a ZooKeeper quorum without losing or forking its data
severity: critical
owner: kafka-platform
description: |
  Restores the quorum of a ZooKeeper ensemble. Usually members are only down, and the runbook starts them one at a time.

  If a majority has lost its data, starting the empty members first would silently destroy or fork the last copy. The
  runbook therefore starts and verifies the members with data first, and then the empty ones, one at a time.

parameters:
  stop_brokers:
    type: enum
    values: [when_data_is_lost, never]
    default: when_data_is_lost
    description: When to stop the brokers; they keep serving without ZooKeeper, so by default only while its data is rebuilt
  settle_time:
    type: duration
    default: 2m
    description: How long the new quorum must be stable before the brokers are started
  broker_pause:
    type: duration
    default: 30s
    description: The pause after starting each broker
  backup_folder:
    type: string
    default: /var/backups/selfheal
    description: The directory in which each surviving member keeps the backup of its data

settings:
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }

targets:
  ensemble: { role: zookeeper }
  brokers: { role: kafka_broker }

# If the run ends early, the brokers stay stopped, because the ensemble may not have their metadata.
assume: { left_stopped: [brokers] }

define:
  members: steps.look.results
  # Only voters count, because an observer cannot form a quorum.
  intact_voters: members.filter(r, r.target.voter && r.data == 'intact')
  empty_voters: members.filter(r, r.target.voter && r.data == 'lost')
  is_still_intact: r.data == 'intact' && steps.look_once_more.results.exists(s, s.target == r.target && s.data == 'intact')
  missing_voters: quorum(ensemble) - size(holders)
  objections: ensemble.filter(n, symptom(n, 'repair') == 'start').map(n, symptom(n, 'objection')).filter(o, o != '')
  to_start: members.filter(r, !r.answered && is_still_intact && !(r.target.name in run.left_out))
  unproved: >-
    steps.assess.results.filter(a, to_start.exists(m, m.target == a.target)
    && (a.repair != 'start' || a.objection != '' || 'kafka_broker' in a.target.roles))
  last_reading: >-
    steps.look_again.succeeded ? steps.look_again.results
    : steps.look_once_more.succeeded ? steps.look_once_more.results : members

triggers:
  - title: ZooKeeper has no quorum
    condition: size(ensemble.filter(n, n.serving)) < quorum(ensemble)
    objection: "size(objections) == 0 ? '' : objections[0]"
    for: 30s                               # long enough to ignore an election
    cooldown: 30m
    limit: 2 per 24h
autonomy: approve
mass_failure: true
deadline: 87m
locks: [cluster]

properties:
  - never: { step: start_brokers, unless: has_quorum(ensemble) }
  - before: { first: back_up_data, then: start_empty_member }
  - before: { first: trusted_member_leads, then: start_other_empty_member }
  - at_most: { down_by_us: 1, of: ensemble }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 90m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
if_unknown:
  escalate: >-
    No action taken on ${{ cluster.name }}: the state of some members is unknown: ${{ problems(last_reading) }}. If their
    hosts are gone for good, move them from zookeeper_nodes to nodes with 'roles: [retired_zookeeper]' (see
    docs/runbooks/zookeeper_hosts_lost.md), then run: selfheal run builtin:zookeeper_hosts_lost
steps:
  - id: look
    title: Read the state and the disk of each member
    probe: &read_disks { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 1m
    if_failed: fail
  - title: Does the ensemble have its quorum?
    if: size(members.filter(r, r.target.voter && r.serving)) >= quorum(ensemble)
    then:
      # If a member outside the quorum has a later epoch, the quorum formed without the data. That may be the last copy.
      - title: The quorum has the newest data
        ensure: "!members.exists(r, !r.serving && r.data == 'intact' && members.exists(s, s.serving && s.epoch < r.epoch))"
        else: &unsafe >-
          No action taken on ${{ cluster.name }}: no safe recovery is known for these members:
          ${{ members.map(r, r.problem != '' ? [r.target.name, r.problem] : [r.target.name,
          r.serving ? 'serving' : 'not serving', r.data == 'intact' ? 'epoch ' + string(r.epoch) : 'data ' + r.data]) }}
        if_unknown:
          severity: warning
          escalate: >-
            ${{ cluster.name }} has its quorum, so no action was taken. However, a member that is not serving could not
            be checked, and may have newer data than the others. Inspect its disk before you wipe it. ${{ problems(members) }}
      - finish: { outcome: not_needed, message: the ensemble has its quorum }

  - title: Does a majority have its data?
    if: size(intact_voters) >= quorum(ensemble)
    then:
      # One wrong reading could start an empty member too early, so a member is started only if two readings agree.
      - id: look_once_more
        title: Read the disks a second time
        probe: *read_disks
        timeout: 1m
      - title: Both readings find a majority with data
        ensure: size(members.filter(r, r.target.voter && is_still_intact)) >= quorum(ensemble)
      - id: assess
        title: Check that the members have crashed, and may be started without an approval
        when: run.unattended
        probe: { targets: ensemble, kafka: { ask: [assessment] } }
        timeout: 20s
      - title: The evidence for the starts is complete
        ensure: "!run.unattended || size(unproved) == 0"
        else: >-
          The members of ${{ cluster.name }} were not started without an approval, because
          ${{ unproved[0].objection != '' ? unproved[0].objection : unproved[0].target.name + ' is not known to have crashed' }}.
          To start them: selfheal run builtin:zookeeper_quorum_loss
      - id: start_members
        title: Start the members that are down, newest data first
        for_each:
          as: node
          in: to_start.sortBy(r, -r.zxid).sortBy(r, -r.epoch).map(r, r.target)
        steps:
          - id: start_member
            title: Start the member
            run: { targets: node, service: zookeeper, do: start }
            timeout: 1m
            retry: &patiently { attempts: 3, backoff: exponential, initial: 2s, max: 30s, jitter: true }
            verify: &responds { zookeeper: { ask: [srvr] }, expect: result.answered }
          - id: member_joins
            title: Wait until it serves, once a majority responds
            wait:
              targets: node
              zookeeper: { ask: [srvr] }
              until: result.serving || size(ensemble.filter(n, n.answered)) < quorum(ensemble)
              every: 1s
            timeout: 2m
        next: validate_cluster_state

  - title: A majority has lost its data, and a copy remains
    ensure: >-
      size(empty_voters) > size(ensemble.filter(n, n.voter)) - quorum(ensemble)
      && size(intact_voters) > 0 && members.all(r, r.data == 'lost' || r.data == 'intact')
    else: *unsafe
  - title: Select the member with the newest data, and the empty members
    set:
      # Ties go to the lowest name, so that the choice is deterministic.
      trusted: intact_voters.sortBy(r, r.target.name).sortBy(r, -r.zxid).sortBy(r, -r.epoch)[0].target
      holders: intact_voters.map(r, r.target)
      empty: empty_voters.sortBy(r, r.target.name).map(r, r.target)
  - id: tell_data_loss
    title: Report the loss of data
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        A majority of ${{ cluster.name }} has lost its data: ${{ empty }} are empty. ${{ trusted }} has the newest copy.
        The rebuild needs two approvals.
  - id: allow_rebuild
    title: Rebuild the ensemble from the newest copy?
    approve:
      message: |
        A majority of ${{ cluster.name }} has lost its data (${{ empty }}).
        Rebuild the other members from the data of ${{ trusted }}? The brokers are stopped during the rebuild.
        Data on each member: ${{ steps.look.results.map(r, r.target.name + ': '
        + (r.data == 'intact' ? 'epoch ' + string(r.epoch) + ', zxid ' + string(r.zxid) : r.data)) }}
      from: [role:sre]
      needed: 2
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
  - id: look_again
    title: Read the disks after the approval
    probe: *read_disks
    timeout: 1m
  # If there is a quorum now, it formed without the data or an operator repaired it.
  - title: Nothing changed during the approval
    ensure: >-
      holders.all(h, steps.look_again.results.exists(r, r.target == h && r.data == 'intact'))
      && empty.all(e, steps.look_again.results.exists(r, r.target == e && r.data == 'lost' && !r.answered))

  - title: Stop the brokers                # so that they do not write to ZooKeeper during the rebuild
    steps:
      - id: stop_kafka_brokers
        title: Stop the brokers, one at a time
        when: parameters.stop_brokers != 'never'
        run: { targets: brokers, service: kafka, do: stop }
        timeout: 6m                        # without a quorum a broker needs over 95 s, and its supervisor may kill it
        verify: { tcp: { port: broker }, expect: "!result.open" }

  - title: Back up the data
    steps:
      - id: back_up_data
        title: Back up every member that still has data
        run:
          targets: holders
          script: |
            set -eu
            umask 077
            folder="$BACKUP/$NODE-$RUN"
            mkdir -p "$BACKUP"
            # An unfinished backup starts over; a finished one is kept.
            if [ ! -e "$folder/complete" ]; then
              rm -rf "$folder"
              mkdir "$folder"
              tar -cf "$folder/data.tar" -C "$DATA" .
              tar -tf "$folder/data.tar" >"$folder/list"
              # The logs may be in a separate directory, and a snapshot cannot be restored without its log.
              if [ "$LOGS" != "$DATA" ]; then
                tar -cf "$folder/log.tar" -C "$LOGS" .
                tar -tf "$folder/log.tar" >>"$folder/list"
              fi
              grep -q 'version-2/snapshot\.' "$folder/list"
              grep -q 'version-2/log\.' "$folder/list"
              (cd "$folder" && sha256sum ./*.tar >sum)
              sync
              : >"$folder/complete"
            fi
            (cd "$folder" && sha256sum -c sum >/dev/null)
            wc -c <"$folder/data.tar"
          env:
            BACKUP: ${{ parameters.backup_folder }}
            RUN: ${{ run.id }}
            NODE: ${{ target.name }}
            DATA: ${{ target.data_dir }}
            LOGS: ${{ target.log_dir }}
          effect: changes
        timeout: 10m

  # Start the members with data first, then just enough empty members for a majority. Start the rest only after a member
  # with data leads, because two empty members could elect one of themselves.
  - title: Restore the quorum
    steps:
      - id: start_holders
        title: Start every member that has data, newest first
        for_each: { as: holder, in: "[trusted] + holders.filter(h, h != trusted)" }
        steps:
          - id: start_holder
            title: Start the member
            when: "!holder.answered"
            # Empty members that started in the meantime may have formed a quorum. Joining it would destroy the copy.
            require: empty.all(e, !e.answered)
            run: { targets: holder, service: zookeeper, do: start }
            timeout: 1m
            retry: *patiently
            verify: *responds
      - id: trusted_member_answers         # without this member, the empty ones would start a new history
        title: Confirm twice that the member with the newest data is running
        wait: { targets: trusted, zookeeper: { ask: [srvr] }, until: result.answered, every: 1s, consecutive: 2 }
        timeout: 1m
      - id: start_empty_members
        title: Start just enough empty members for a majority
        for_each: { as: member, in: "empty.slice(0, missing_voters)" }
        steps:
          - id: start_empty_member
            title: Start the member
            run: { targets: member, service: zookeeper, do: start }
            require: trusted.answered
            timeout: 1m
            verify: *responds
      - id: trusted_member_leads
        title: Wait until a member with data leads
        wait:
          targets: holders
          zookeeper: { ask: [srvr] }
          until: results.exists_one(r, r.mode == 'leader')
          every: 1s
          consecutive: 2
        timeout: 2m
      - id: start_other_members
        title: Start the other empty members, one at a time
        for_each: { as: other, in: "empty.slice(missing_voters, size(empty))" }
        steps:
          - id: start_other_empty_member
            title: Start the member
            run: { targets: other, service: zookeeper, do: start }
            require: holders.exists(h, h.mode == 'leader')
            timeout: 1m
            verify: *responds
          - id: other_member_serves
            title: Wait until it serves
            wait: { targets: other, zookeeper: { ask: [srvr] }, until: result.serving, every: 1s }
            timeout: 2m

  - title: Validate the ensemble
    steps:
      - id: validate_cluster_state
        title: Check for one leader and the same data on every running member
        wait:
          targets: ensemble
          zookeeper: { ask: [srvr, cluster_id] }
          until: >-
            results.exists_one(r, r.mode == 'leader')
            && size(results.filter(r, r.serving)) >= quorum(ensemble)
            && results.filter(r, r.answered).all(r, r.serving && r.cluster_id == cluster.id)
            && results.filter(r, r.serving).all(r, r.node_count == results.filter(s, s.serving)[0].node_count)
          every: 1s
          consecutive: 3
        timeout: 10m
        if_failed:
          escalate: >-
            ${{ cluster.name }} failed validation. Expected: one leader, ${{ quorum(ensemble) }} serving members, cluster
            id '${{ cluster.id }}', and equal znode counts. Found: ${{ steps.validate_cluster_state.results.map(r,
            r.problem != '' ? [r.target.name, r.problem] : !r.serving ? [r.target.name, 'not serving']
            : [r.target.name, r.mode, r.cluster_id, string(r.node_count) + ' znodes']) }}

  - title: Start the brokers
    steps:
      # The stopped brokers could not close their sessions. One that starts before its session expires exits with NodeExists.
      - id: settle
        title: Let the quorum settle
        when: steps.stop_kafka_brokers.succeeded
        pause: "[parameters.settle_time, settings.zookeeper_session_timeout + duration('3s')].max()"
      - id: start_brokers
        title: Start the brokers again, one at a time
        when: steps.stop_kafka_brokers.succeeded
        for_each: { as: broker, in: brokers }
        steps:
          - id: start_broker
            title: Start the broker
            run: { targets: broker, service: kafka, do: start }
            require: has_quorum(ensemble)
            timeout: 5m
            verify: { kafka: { ask: [metadata, process] }, expect: result.answered, abort_if: result.exited, every: 2s }
          - title: Let the broker settle
            pause: parameters.broker_pause

  - finish:
      outcome: succeeded
      message: >-
        ${{ cluster.name }} has its quorum again after ${{ run.elapsed }}.
        ${{ steps.validate_cluster_state.results.all(r, r.answered) ? 'Every member is running.' :
        'Members still down: ' + steps.validate_cluster_state.results.filter(r, !r.answered).map(r, r.target.name).join(', ') }}
