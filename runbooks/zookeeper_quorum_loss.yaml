# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Restores the quorum of a ZooKeeper ensemble. Usually members are only down, and the runbook starts them one at a time.
#
# If a majority has lost its data, starting the empty members first would silently destroy or fork the last copy. The
# runbook therefore starts and verifies the members with data first, and then the empty ones, one at a time.
runbook: zookeeper_quorum_loss
title: Restore a ZooKeeper quorum without losing or forking its data
severity: critical
owner: kafka-platform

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

triggers:
  - condition: size(ensemble.filter(n, n.serving)) < quorum(ensemble)
    for: 30s                               # long enough to ignore an election
    cooldown: 30m
    limit: 2 per 24h
autonomy: approve
mass_failure: true
deadline: 87m
locks: [cluster]

properties:
  - never: { step: start_brokers, unless: "size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - before: { first: back_up_data, then: start_empty_member }
  - before: { first: trusted_member_leads, then: start_other_empty_member }
  - at_most: { down_by_us: 1, of: ensemble }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 90m }
  - possible: { ends: succeeded }

steps:
  - id: look
    title: Read the state and the disk of each member
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 10s

  - id: route
    title: Choose the kind of recovery
    choose:
      - when: size(steps.look.results.filter(r, r.target.voter && r.serving)) >= quorum(ensemble)
        next: is_it_the_right_one
      - when: size(steps.look.results.filter(r, r.target.voter && r.data == 'intact')) >= quorum(ensemble)
        next: look_once_more
      - when: >-
          size(steps.look.results.filter(r, r.target.voter && r.data == 'lost'))
          > size(ensemble.filter(n, n.voter)) - quorum(ensemble)
          && steps.look.results.exists(r, r.target.voter && r.data == 'intact')
          && steps.look.results.all(r, r.data == 'lost' || r.data == 'intact')
        next: choose_trusted
      - otherwise: nothing_to_trust
      - if_unknown: cannot_tell            # no action is taken on an unknown state

  # The ensemble has a quorum. If a member outside it has a later epoch, the quorum formed without the data, and that
  # member may hold the last copy. Escalate, so that the member is not wiped.
  - id: is_it_the_right_one
    title: Check that the quorum has the newest data
    choose:
      - when: >-
          steps.look.results.exists(r, !r.serving && r.data == 'intact'
          && steps.look.results.exists(s, s.serving && s.epoch < r.epoch))
        next: nothing_to_trust
      - otherwise: not_needed
      - if_unknown: one_is_unseen

  # ── Members are down with their data intact: start them one at a time, newest data first ──
  #
  # One wrong reading could start an empty member too early. Each disk is therefore read twice, and a member is started
  # only if both readings agree.
  - id: look_once_more
    title: Read the disks a second time
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 10s
  - id: do_they_agree
    choose:
      - when: >-
          size(steps.look.results.filter(r, r.target.voter && r.data == 'intact'
          && steps.look_once_more.results.exists(s, s.target == r.target && s.data == 'intact'))) >= quorum(ensemble)
        next: start_members
      - otherwise: hand_over
      - if_unknown: cannot_tell
  - id: start_members
    title: Start the members that are down, newest data first
    for_each:
      as: node
      in: >-
        steps.look.results.filter(r, !r.answered && r.data == 'intact'
        && steps.look_once_more.results.exists(s, s.target == r.target && s.data == 'intact'))
        .sortBy(r, -r.zxid).sortBy(r, -r.epoch).map(r, r.target)
      stop_after_failures: 1
    steps:
      - id: start_member
        run: { targets: "[node]", service: zookeeper, do: start }
        timeout: 1m
        retry: { attempts: 3, backoff: exponential, initial: 2s, max: 30s, jitter: true }
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: member_joins                 # once a majority responds, each started member must serve
        wait:
          targets: "[node]"
          zookeeper: { ask: [srvr] }
          until: result.serving || size(ensemble.filter(n, n.answered)) < quorum(ensemble)
          every: 1s
        timeout: 2m
    if_failed: hand_over
    next: validate_cluster_state

  # ── A majority has lost its data: rebuild in five phases, in an order that protects the last copy ──
  - id: choose_trusted
    title: Select the member with the newest data, and the empty members
    set:
      # Only voters count, because an observer cannot form a quorum. Ties go to the lowest name, so that the choice is
      # deterministic.
      trusted: >-
        steps.look.results.filter(r, r.target.voter && r.data == 'intact')
        .sortBy(r, r.target.name).sortBy(r, -r.zxid).sortBy(r, -r.epoch)[0].target
      holders: steps.look.results.filter(r, r.target.voter && r.data == 'intact').map(r, r.target)
      empty: steps.look.results.filter(r, r.target.voter && r.data == 'lost').sortBy(r, r.target.name).map(r, r.target)

  - id: tell_data_loss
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
    if_refused: hand_over

  # The approval can take 15 minutes, so probe again and stop if anything has changed.
  - id: look_again
    title: Check that nothing changed during the approval
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 10s
  - id: still_lost
    choose:
      # If there is a quorum now, it formed without the data or an operator repaired it. Escalate in both cases.
      - when: >-
          holders.all(h, steps.look_again.results.exists(r, r.target == h && r.data == 'intact'))
          && empty.all(e, steps.look_again.results.exists(r, r.target == e && r.data == 'lost' && !r.answered))
        next: stop_kafka_brokers
      - otherwise: hand_over
      - if_unknown: cannot_tell

  # 1. Stop the brokers, so that they do not write to ZooKeeper during the rebuild.
  - id: stop_kafka_brokers
    title: Stop the brokers, one at a time
    when: parameters.stop_brokers != 'never'
    run: { targets: brokers, service: kafka, do: stop, batch: { size: 1, max_failures: 0 } }
    timeout: 6m                            # without a quorum a broker needs over 95 s, and its supervisor may kill it
    verify: { tcp: { port: broker }, expect: "!result.open" }
    if_failed: hand_over

  # 2. Back up and verify the data of every member that has any, before anything is started.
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
      batch: { size: 1, max_failures: 0 }
    timeout: 10m
    if_failed: hand_over

  # 3. Restore the quorum. Start the members with data first, then just enough empty members for a majority. Start the
  #    rest only after a member with data leads, because two empty members could elect one of themselves.
  - id: start_holders
    title: Start every member that has data, newest first
    for_each:
      as: holder
      in: "[trusted] + holders.filter(h, h != trusted)"
      stop_after_failures: 1
    steps:
      - id: start_holder
        when: "!holder.answered"
        # Empty members that started in the meantime may have formed a quorum. Joining it would destroy the copy.
        require: empty.all(e, !e.answered)
        run: { targets: "[holder]", service: zookeeper, do: start }
        timeout: 1m
        retry: { attempts: 3, backoff: exponential, initial: 2s, max: 30s, jitter: true }
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over
  # Probe twice: without this member, the empty ones would start a new history.
  - id: trusted_member_answers
    title: Confirm twice that the member with the newest data is running
    wait: { targets: "[trusted]", zookeeper: { ask: [srvr] }, until: result.answered, every: 1s, consecutive: 2 }
    timeout: 1m
    if_failed: hand_over

  - id: start_empty_members
    title: Start just enough empty members for a majority
    for_each:
      as: member
      in: empty.slice(0, quorum(ensemble) - size(holders))
      stop_after_failures: 1
    steps:
      - id: start_empty_member
        run: { targets: "[member]", service: zookeeper, do: start }
        require: trusted.answered
        timeout: 1m
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over

  - id: trusted_member_leads
    title: Wait until a member with data leads
    wait:
      targets: holders
      zookeeper: { ask: [srvr] }
      until: results.exists_one(r, r.mode == 'leader')
      every: 1s
      consecutive: 2
    timeout: 2m
    if_failed: hand_over

  - id: start_other_members
    title: Start the other empty members, one at a time
    for_each:
      as: other
      in: empty.slice(quorum(ensemble) - size(holders), size(empty))
      stop_after_failures: 1
    steps:
      - id: start_other_empty_member
        run: { targets: "[other]", service: zookeeper, do: start }
        require: holders.exists(h, h.mode == 'leader')
        timeout: 1m
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: other_member_serves
        wait: { targets: "[other]", zookeeper: { ask: [srvr] }, until: result.serving, every: 1s }
        timeout: 2m
    if_failed: hand_over

  # 4. Validate the ensemble, after either kind of recovery.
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
    if_failed: not_validated

  # The stopped brokers could not close their sessions. A broker that starts before its old session expires exits with NodeExists.
  - id: settle
    title: Let the quorum settle before starting the brokers
    when: steps.stop_kafka_brokers.succeeded
    pause: "[parameters.settle_time, settings.zookeeper_session_timeout + duration('3s')].max()"

  # 5. Start the brokers again.
  - id: start_brokers
    title: Start the brokers again, one at a time
    when: steps.stop_kafka_brokers.succeeded
    for_each:
      as: broker
      in: brokers
      stop_after_failures: 1
    steps:
      - id: start_broker
        run: { targets: "[broker]", service: kafka, do: start }
        require: size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
        timeout: 5m
        verify: { tcp: { port: broker }, expect: result.open }
      - id: let_broker_settle
        pause: parameters.broker_pause
    if_failed: hand_over

  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        ${{ cluster.name }} has its quorum again after ${{ run.elapsed }}. Members still down:
        ${{ steps.validate_cluster_state.results.filter(r, !r.answered).map(r, r.target) }}
  - id: done
    finish: { outcome: succeeded }

  - id: cannot_tell
    notify:
      channels: [oncall]
      severity: critical
      message: &unknown >-
        No action taken on ${{ cluster.name }}: the state of some members is unknown:
        ${{ (steps.look_again.succeeded ? steps.look_again.results : steps.look_once_more.succeeded ? steps.look_once_more.results
        : steps.look.results).filter(r, r.problem != '').map(r, r.target.name + ': ' + r.problem) }}.
        If their hosts are gone for good, move them from zookeeper_nodes to nodes with 'roles: [retired_zookeeper]'
        (see docs/runbooks/zookeeper_hosts_lost.md), then run: selfheal run builtin:zookeeper_hosts_lost
  - id: stop_here
    finish: { outcome: escalated, message: *unknown }

  - id: one_is_unseen
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ cluster.name }} has its quorum, so no action was taken. However, a member that is not serving could not be
        checked, and may have newer data than the others. Inspect its disk before you wipe it.
        ${{ steps.look.results.filter(r, r.problem != '').map(r, r.target.name + ': ' + r.problem) }}
  - id: stop_with_quorum
    finish: { outcome: escalated, message: "the ensemble has its quorum, but a member is unreachable" }

  - id: nothing_to_trust
    notify:
      channels: [oncall]
      severity: critical
      message: &unsafe >-
        No action taken on ${{ cluster.name }}: no safe recovery is known for these members:
        ${{ steps.look.results.map(r, r.problem != '' ? [r.target.name, r.problem]
        : [r.target.name, r.serving ? 'serving' : 'not serving', r.data == 'intact' ? 'epoch ' + string(r.epoch) : 'data ' + r.data]) }}
  - id: stop_there
    finish: { outcome: escalated, message: *unsafe }

  - id: not_validated
    notify:
      channels: [oncall]
      severity: critical
      message: &invalid >-
        ${{ cluster.name }} failed validation. Expected: one leader, ${{ quorum(ensemble) }} serving members, cluster id '${{ cluster.id }}',
        and equal znode counts. Found:
        ${{ steps.validate_cluster_state.results.map(r, r.problem != '' ? [r.target.name, r.problem]
        : r.serving ? [r.target.name, r.mode, r.cluster_id, string(r.node_count) + ' znodes'] : [r.target.name, 'not serving']) }}.
        ${{ steps.stop_kafka_brokers.succeeded ? 'The brokers are still stopped: start them once the ensemble is correct.' : 'No broker was touched.' }}
  - id: stop_not_validated
    finish: { outcome: escalated, message: *invalid }

  - id: hand_over
    notify:
      channels: [oncall]
      severity: critical
      message: &stopped >-
        Stopped at ${{ run.step }}: ${{ run.reason.contains('n.serving')
        ? '%d of %d members serve, and the quorum is %d'.format([size(ensemble.filter(n, n.problem == '' && n.serving)), size(ensemble), quorum(ensemble)])
        : steps.start_members.outcome == 'refused' ? 'the state of some members is unknown: '
        + steps.look_once_more.results.filter(r, r.problem != '').map(r, r.target.name + ': ' + r.problem).join(', ')
        : run.step in ['do_they_agree', 'still_lost'] ? 'the members or their disks changed between two probes' : run.reason }}.
        ${{ steps.stop_kafka_brokers.outcome in ['', 'skipped'] ? 'No broker was touched.' : 'Brokers were stopped: start those that are
        down once ZooKeeper has its quorum.' }}
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the ensemble has its quorum }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: *stopped }
