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
    description: When to stop the brokers; they serve without ZooKeeper, so by default only while its data is rebuilt
  settle_time:
    type: duration
    default: 0s
    description: A pause between the validation of the new quorum and the start of the brokers
  broker_pause:
    type: duration
    default: 0s
    description: A pause after starting each broker
  backup_folder:
    type: string
    default: /var/backups/selfheal
    description: The directory in which each surviving member keeps the backup of its data

settings:
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }
  quorum_approver_role: { type: string, default: sre, description: The role that approves the recovery of a quorum }

targets:
  ensemble: { role: zookeeper }
  brokers: { role: kafka_broker }

# If the run ends early, the brokers stay stopped, because the ensemble may not have their metadata.
assume: { full_stop: [brokers], left_stopped: [brokers], begin: { ensemble: [up, down, lost, wiped, cut] } }

define:
  found: zookeeper_summary(steps.look.results)
  # Of two readings, only the data on which both agree counts.
  confirmed: zookeeper_summary(steps.look.results + steps.look_once_more.results)
  after_approval: zookeeper_summary(steps.look.results + steps.look_again.results)
  at_the_end: zookeeper_summary(steps.look.results + steps.validate_cluster_state.results)
  after_question: zookeeper_summary(steps.look.results + steps.look_after_risk.results)
  unable: steps.try_backup.results.filter(r, r.problem == '' && r.exit_status != 0)
  session_left: settings.zookeeper_session_timeout + duration('3s') - parameters.settle_time
  cost: "parameters.stop_brokers == 'never' || size(brokers) == 0 ? '' : 'Writes stop for minutes. '"
  crashed: ensemble.filter(n, n.voter && has_symptom(n, 'crashed') && start_kind(n) == 'quorum')

triggers:
  - title: ZooKeeper has no quorum
    condition: "!has_quorum(ensemble)"
    objection: start_objection(ensemble)
    for: 30s                               # long enough to ignore an election
    cooldown: 30m
    limit: 2 per 24h
  - title: ZooKeeper members have crashed, and the quorum is lost
    condition: "!has_quorum(ensemble) && size(crashed) >= quorum(ensemble)"
    objection: start_objection(ensemble)
    for: 3s                                # the other voters are too few for an election
    cooldown: 30m
    limit: 2 per 24h
autonomy: approve
mass_failure: true
deadline: 87m
locks: [{ name: cluster, sharing: borrows }]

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
steps:
  - id: look
    title: Read the state and the disk of each member
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 1m
    if_failed: fail
  - title: Does the ensemble have its quorum?
    if: found.has_quorum
    then:
      # Otherwise the quorum formed without the data, and a member outside it may have the last copy.
      - title: The quorum has the newest data
        ensure: "!found.quorum_is_behind && found.data_risk == ''"
        else: &unsafe >-
          No action taken on ${{ cluster.name }}: no safe recovery is known for these members.
          ${{ (found.data_risk + ' ' + found.report).trim() }}
      - title: The other members can be checked
        ensure: size(found.unreadable) == 0
        else:
          severity: warning
          escalate: >-
            ${{ cluster.name }} has its quorum, so no action was taken. However, a member that is not serving could not
            be checked, and may have newer data than the others. Inspect its disk before you wipe it.
            ${{ found.faults }}
      - finish: { outcome: not_needed, message: the ensemble has its quorum }
  - title: Go on with the members that can be reached
    set:
      members: found.reachable

  - title: Does a majority have its data?
    if: found.majority_has_data
    then:
      # One wrong reading could start an empty member too early.
      - id: look_once_more
        title: Read the disks a second time
        probe: { targets: found.readable, zookeeper: { ask: [srvr, disk_epoch] } }
        timeout: 1m
      - title: Both readings find a majority with data
        ensure: confirmed.majority_has_data
        else: "No action taken on ${{ cluster.name }}: two readings of the disks differ. ${{ confirmed.report }}"
      - title: Could the election erase a copy?
        if: confirmed.data_risk != ''
        then:
          - id: allow_election
            title: Start the members although records can be lost?
            approve:
              message: >-
                Risk: ${{ confirmed.data_risk }} To keep them, deny. Bring back their member, or stop the stale one
                and move version-2 aside. ${{ confirmed.report }}
              from: ["role:${{ settings.quorum_approver_role }}"]
              timeout: 15m
              on_timeout: refused
              channels: [oncall]
          - id: look_after_risk
            title: Read the disks after the approval
            probe: { targets: found.readable, zookeeper: { ask: [srvr, disk_epoch] } }
            timeout: 1m
          - title: The copies did not change during the approval
            ensure: after_question.with_data == confirmed.with_data && after_question.data_risk == confirmed.data_risk
            else: >-
              No action taken on ${{ cluster.name }}: the members changed during the approval.
              ${{ after_question.report }}
          - title: Select the copies to back up
            set: { holders: confirmed.with_data }
          - id: back_up_copies
            title: Back up copies
            when: confirmed.erases_copy
            run: &backup
              targets: holders
              script: |
                set -eu
                umask 077
                unset TAR_OPTIONS
                folder="$BACKUP/$NODE-$RUN"
                mkdir -p "$BACKUP"
                # An unfinished backup starts over; a finished one is kept.
                if [ ! -e "$folder/complete" ]; then
                  rm -rf "$folder"
                  mkdir "$folder"
                  # The root of a disk also has other files, such as a lost+found that only root can read.
                  set -- ./version-2
                  [ ! -e "$DATA/myid" ] || set -- "$@" ./myid
                  tar -chf "$folder/data.tar" -C "$DATA" "$@"
                  tar -tf "$folder/data.tar" >"$folder/list"
                  # The logs may be in a separate directory, and a snapshot cannot be restored without its log.
                  if [ "$LOGS" != "$DATA" ]; then
                    tar -chf "$folder/log.tar" -C "$LOGS" ./version-2
                    tar -tf "$folder/log.tar" >>"$folder/list"
                  fi
                  grep -q 'version-2/snapshot\.' "$folder/list"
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
                LOGS: ${{ steps.look.results.filter(r, r.target == target)[0].log_dir }}
              effect: changes
            timeout: 10m
      - title: Select the stopped members that are not held
        set:
          stopped: confirmed.to_start.filter(n, !(n.name in run.left_out))
          newest: confirmed.with_data[0]
          all_have_data: size(confirmed.empty + confirmed.unreadable) == 0
      - id: start_members
        title: Start the stopped members, newest data first
        for_each: { as: node, in: stopped, keep_going: true }
        steps:
          - { id: before_member_start, call: { hook: before_start, with: { node: node } } }
          - id: start_member
            title: Start the member
            run: { targets: node, service: zookeeper, do: start }
            # Without the newest copy, an older one and an empty member could form the quorum.
            require: all_have_data || !node.voter || node == newest || newest.answered
            timeout: 1m
            retry: { attempts: 3, backoff: exponential, initial: 2s, max: 30s, jitter: true }
            verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
          - id: member_joins
            title: Wait until it serves, once a majority responds
            wait:
              targets: members
              zookeeper: { ask: [srvr] }
              until: >-
                results.exists(r, r.target == node && r.serving)
                || !zookeeper_summary(steps.look.results + results).majority_runs
              every: 1s
            timeout: 2m
        next: validate_cluster_state

  - title: Every member can be read
    ensure: size(found.unreadable) == 0
    else: >-
      No action taken on ${{ cluster.name }}: the state of some members is unknown. ${{ found.faults }}
      If the hosts of ${{ found.unreadable }} are gone for good, move those members from zookeeper_nodes to nodes with
      'roles: [retired_zookeeper]' (see docs/runbooks/zookeeper_hosts_lost.md), then run:
      selfheal run builtin:zookeeper_hosts_lost
  - title: A majority has lost its data, and a copy remains
    ensure: found.can_rebuild
    else: *unsafe
  - title: Select the member with the newest data, and the empty members
    set:
      trusted: found.with_data[0]
      holders: found.with_data
      empty: found.empty
      first_empty: found.bare_majority.filter(n, n in found.empty)
  - title: The empty members are down
    ensure: found.empty_are_down
    else: >-
      No action taken on ${{ cluster.name }}: a majority has lost its data, and an empty member is running. Stop
      ZooKeeper on ${{ empty }}, so that they cannot elect each other, and run this runbook again. ${{ found.report }}
  - id: try_backup
    title: Check that the data can be backed up
    probe:
      targets: holders
      ssh:
        command:
          - sh
          - -c
          - |
            folder=$1
            shift
            exec 2>&1
            fail() { echo "$1"; exit 1; }
            for tool in tar sha256sum; do command -v "$tool" >/dev/null || fail "the host has no $tool"; done
            while [ ! -e "$folder" ]; do folder=$(dirname -- "$folder"); done
            [ -w "$folder/." ] || fail "$(id -un) cannot write to $folder"
            for directory; do
              [ -e "$directory/version-2" ] || continue
              find -H "$directory/version-2" -type f -exec head -c 1 {} + >/dev/null || exit 1
            done
          - try-backup
          - ${{ parameters.backup_folder }}
          - ${{ target.data_dir }}
          - ${{ target.log_dir }}
    timeout: 1m
  # Without an answer the rebuild is still offered, because the backup itself stops it before any member starts.
  - title: No backup is known to fail
    ensure: size(unable) == 0
    else: >-
      No action taken on ${{ cluster.name }}: the rebuild begins with a backup, which would fail. Correct this, or the
      parameter backup_folder, and run this runbook again.
      ${{ unable.map(r, r.target.name + ': ' + r.stdout.trim()).join('; ') }}
  - id: tell_data_loss
    title: Report the loss of data
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        A majority of ${{ cluster.name }} has lost its data: ${{ empty }} are empty. ${{ trusted }} has the newest
        copy. The rebuild needs two approvals.
  - id: allow_rebuild
    title: Rebuild the ensemble from the newest copy?
    approve:
      message: |
        Rebuild ${{ empty.map(n, n.name).join(', ') }} from ${{ trusted }}?
        Risk: a majority has lost its data, so writes that had not reached ${{ trusted }} are lost.
        ${{ cost + (found.data_risk + ' ' + found.report).trim() }}
      from: ["role:${{ settings.quorum_approver_role }}"]
      needed: 2
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
  - id: look_again
    title: Read the disks after the approval
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 1m
  # If there is a quorum now, it formed without the data or an operator repaired it.
  - title: Nothing changed during the approval
    ensure: after_approval.can_rebuild && after_approval.empty_are_down
    else: >-
      No action taken on ${{ cluster.name }}: the members changed during the approval, or an empty one is running.
      ${{ after_approval.report }}

  - title: Stop the brokers                # so that they do not write to ZooKeeper during the rebuild
    steps:
      - id: stop_kafka_brokers
        title: Stop all brokers together
        when: parameters.stop_brokers != 'never'
        run: { targets: brokers, service: kafka, do: stop, batch: { size: 100% } }
        timeout: 6m                        # without a quorum a broker needs over 95 s, and its supervisor may kill it
        verify: { tcp: { port: broker }, expect: "!result.open" }

  - title: Back up the data
    steps:
      - id: back_up_data
        title: Back up every member that still has data
        run: *backup
        timeout: 10m

  # Start the members with data first, then just enough empty members for a majority. Start the rest only after a
  # member with data leads, because two empty members could elect one of themselves.
  - title: Restore the quorum
    steps:
      - id: start_holders
        title: Start every member that has data, newest first
        for_each: { as: holder, in: holders }
        steps:
          - { id: before_holder_start, when: "!holder.answered", call: { hook: before_start, with: { node: holder } } }
          - id: start_holder
            title: Start the member
            when: "!holder.answered"
            # Empty members that started in the meantime may have formed a quorum. Joining it would destroy the copy.
            require: empty.all(e, !e.answered)
            run: { targets: holder, service: zookeeper, do: start }
            timeout: 1m
            retry: { attempts: 3, backoff: exponential, initial: 2s, max: 30s, jitter: true }
            verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: trusted_member_answers         # without this member, the empty ones would start a new history
        title: Confirm twice that the member with the newest data is running
        wait: { targets: trusted, zookeeper: { ask: [srvr] }, until: result.answered, every: 1s, consecutive: 2 }
        timeout: 1m
      - id: start_empty_members
        title: Start just enough empty members for a majority
        for_each: { as: member, in: first_empty }
        steps:
          - { id: before_empty_start, call: { hook: before_start, with: { node: member } } }
          - id: start_empty_member
            title: Start the member
            run: { targets: member, service: zookeeper, do: start }
            require: trusted.answered
            timeout: 1m
            verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: trusted_member_leads
        title: Wait until a member with data leads
        wait:
          targets: holders
          zookeeper: { ask: [srvr] }
          until: size(zookeeper_summary(steps.look.results + results).leaders) == 1
          every: 1s
          consecutive: 2
        timeout: 2m
      - id: start_other_members
        title: Start the other empty members, one at a time
        for_each: { as: other, in: "empty.slice(size(first_empty), size(empty))" }
        steps:
          - { id: before_other_start, call: { hook: before_start, with: { node: other } } }
          - id: start_other_empty_member
            title: Start the member
            run: { targets: other, service: zookeeper, do: start }
            require: holders.exists(h, h.mode == 'leader')
            timeout: 1m
            verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
          - id: other_member_serves
            title: Wait until it serves
            wait: { targets: other, zookeeper: { ask: [srvr] }, until: result.serving, every: 1s }
            timeout: 2m

  - title: Validate the ensemble
    steps:
      - id: validate_cluster_state
        title: Check for one leader and the same data on every running member
        wait:
          targets: members
          zookeeper: { ask: [srvr, cluster_id] }
          until: zookeeper_summary(results).is_consistent && zookeeper_summary(results).cluster_id == cluster.id
          every: 1s
          consecutive: 3
        timeout: 10m
        if_failed:
          escalate: >-
            ${{ cluster.name }} failed validation. Expected: one leader, a majority of serving voters,
            cluster id '${{ cluster.id }}', and equal znode counts. ${{ at_the_end.report }}

  - title: Start the brokers
    steps:
      - id: settle
        title: Let the quorum settle
        when: steps.stop_kafka_brokers.succeeded
        pause: parameters.settle_time
      # The stopped brokers could not close their sessions, and would exit with NodeExists until those expire.
      - id: sessions_expire
        title: Wait until their old registrations are gone
        when: steps.stop_kafka_brokers.succeeded && session_left > duration('0s')
        wait: { targets: brokers, kafka: { ask: [assessment] }, until: "!result.member", every: 1s }
        timeout: session_left
        if_timed_out: continue             # by then the sessions have expired, even if that cannot be read
      - id: start_brokers
        title: Start the brokers again, one at a time
        when: steps.stop_kafka_brokers.succeeded
        for_each: { as: broker, in: brokers }
        steps:
          - { id: before_broker_start, call: { hook: before_start, with: { node: broker } } }
          - id: start_broker
            title: Start the broker
            run: { targets: broker, service: kafka, do: start }
            require: has_quorum(ensemble)
            timeout: 5m
            verify:
              kafka: { ask: [metadata, process] }
              expect: result.answered
              abort_if: result.exited
              every: 2s
          - title: Let the broker settle
            pause: parameters.broker_pause

  - id: compare
    title: Compare the partitions with what was committed
    when: size(brokers) > 0
    probe: { targets: brokers, kafka: { ask: [assessment] } }
    timeout: 20s
  - finish:
      outcome: succeeded
      message: >-
        ${{ cluster.name }} has its quorum again after ${{ run.elapsed }}.
        ${{ at_the_end.faults == '' ? 'Every member is running.' : at_the_end.faults }}
        ${{ steps.compare.succeeded ? kafka_summary(steps.compare.results).faults : '' }}
