# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# A ZooKeeper ensemble has lost its quorum. Nearly always members are merely down, and starting them one at a time is all there is to
# do. When a majority's data is gone, starting the empty members first would destroy the last copy or fork it, silently: the order below
# (holder of data first, proved, then the empty ones, one at a time) is what protects it.
runbook: zookeeper_quorum_loss
title: Restore a ZooKeeper quorum without losing or forking its data
severity: critical
owner: kafka-platform

parameters:
  stop_brokers:
    type: enum
    values: [when_data_is_lost, never]
    default: when_data_is_lost
    description: Brokers serve on with their last metadata while ZooKeeper is away; they are stopped only when data is rebuilt
  settle_time:
    type: duration
    default: 2m
    description: How long the new quorum must hold before brokers are touched
  broker_pause:
    type: duration
    default: 30s
    description: The pause after each broker that was started
  backup_folder:
    type: string
    default: /var/backups/selfheal
    description: Where each surviving member keeps the copy of its data

settings:
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }

targets:
  ensemble: { role: zookeeper }
  brokers: { role: kafka_broker }

triggers:
  - condition: size(ensemble.filter(n, n.serving)) < quorum(ensemble)
    for: 30s                               # an election is not a loss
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
    title: Look before touching anything
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 10s

  - id: route
    title: What kind of loss is it?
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
      - if_unknown: cannot_tell            # what nobody saw is not a loss

  # A quorum serves. A member that holds a later epoch than those who serve is the signature of a quorum that formed without the data: the
  # last copy may be on the member that "will not join". Nobody wipes it; a person is told.
  - id: is_it_the_right_one
    title: Does the quorum that serves hold the newest data?
    choose:
      - when: >-
          steps.look.results.exists(r, !r.serving && r.data == 'intact'
          && steps.look.results.exists(s, s.serving && s.epoch < r.epoch))
        next: nothing_to_trust
      - otherwise: not_needed
      - if_unknown: one_is_unseen

  # ── The gentle path: members are down and their data is there. Holders of the newest data first, one at a time, each proved. ──
  # One wrong answer of one disk would be enough to start an empty member among the first: so each disk is asked twice, and only those that
  # say the same both times are started.
  - id: look_once_more
    title: Do the disks say it again?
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
      - id: member_joins                 # as soon as a majority answers, each member that was started must serve
        wait:
          targets: "[node]"
          zookeeper: { ask: [srvr] }
          until: result.serving || size(ensemble.filter(n, n.answered)) < quorum(ensemble)
          every: 1s
        timeout: 2m
    if_failed: hand_over
    next: validate_cluster_state

  # ── The hard path: a majority's data is gone. The five emergency procedures, in the order that keeps the last copy. ──
  - id: choose_trusted
    title: The member with the newest data, and the members without any
    set:
      # Only voters: an observer's copy cannot make a quorum. Of several with the same history any will do; the lowest name is taken, so that every rehearsal takes the same.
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
        A majority of ${{ cluster.name }} has lost its data: ${{ empty }} are empty. ${{ trusted }} holds the newest copy.
        Two people are asked before anything is done.

  - id: allow_rebuild
    title: Rebuild the ensemble from the newest copy?
    approve:
      message: |
        A majority of ${{ cluster.name }} has lost its data (${{ empty }}).
        Trust ${{ trusted }} and rebuild the others from it? The brokers are stopped meanwhile.
        What each member holds: ${{ steps.look.results.map(r, r.target.name + ': '
        + (r.data == 'intact' ? 'epoch ' + string(r.epoch) + ', zxid ' + string(r.zxid) : r.data)) }}
      from: [role:sre]
      needed: 2
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_refused: hand_over

  # An approval can take a quarter of an hour: look again, and stop if the world is no longer what was approved.
  - id: look_again
    title: Is it still as it was when it was approved?
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 10s
  - id: still_lost
    choose:
      # Should a quorum serve by now, it formed without the holders of the data, or a person healed it: either way a person looks.
      - when: >-
          holders.all(h, steps.look_again.results.exists(r, r.target == h && r.data == 'intact'))
          && empty.all(e, steps.look_again.results.exists(r, r.target == e && r.data == 'lost' && !r.answered))
        next: stop_kafka_brokers
      - otherwise: hand_over
      - if_unknown: cannot_tell

  # 1. stop_kafka_brokers: here it is right, because they would write into a tree that is being rebuilt.
  - id: stop_kafka_brokers
    title: Stop the brokers, one at a time
    when: parameters.stop_brokers != 'never'
    run: { targets: brokers, service: kafka, do: stop, batch: { size: 1, max_failures: 0 } }
    timeout: 6m                            # without a quorum a broker needs over 95 s, and its supervisor may kill it
    verify: { tcp: { port: broker }, expect: "!result.open" }
    if_failed: hand_over

  # 2. backup_zk_data: every member that still has data keeps a copy, written and read back before anything is started.
  - id: back_up_data
    title: Copy the data of every member that still has some
    run:
      targets: holders
      script: |
        set -eu
        umask 077
        folder="$BACKUP/$NODE-$RUN"
        mkdir -p "$BACKUP"
        # A copy that was begun and not finished is begun again; a finished one is kept.
        if [ ! -e "$folder/complete" ]; then
          rm -rf "$folder"
          mkdir "$folder"
          tar -cf "$folder/data.tar" -C "$DATA" .
          tar -tf "$folder/data.tar" >"$folder/list"
          # Logs may lie in a folder of their own; a snapshot without the log that covers it cannot be restored.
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

  # 3. restore_zk_quorum. First the holder of the newest data answers; only then one empty member, which makes the majority with it;
  #    only when the trusted member leads, the others. Two empty members that find each other first would elect one of themselves.
  - id: start_holders
    title: Make sure that every holder of data runs, the newest first
    for_each:
      as: holder
      in: "[trusted] + holders.filter(h, h != trusted)"
      stop_after_failures: 1
    steps:
      - id: start_holder
        when: "!holder.answered"
        # An empty member that came back by itself meanwhile may have made a quorum of empty ones: joining it would destroy the copy.
        require: empty.all(e, !e.answered)
        run: { targets: "[holder]", service: zookeeper, do: start }
        timeout: 1m
        retry: { attempts: 3, backoff: exponential, initial: 2s, max: 30s, jitter: true }
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over
  # One wrong answer must not be enough: without this member the empty ones would begin a history of their own.
  - id: trusted_member_answers
    title: The member with the newest data runs, seen twice
    wait: { targets: "[trusted]", zookeeper: { ask: [srvr] }, until: result.answered, every: 1s, consecutive: 2 }
    timeout: 1m
    if_failed: hand_over

  - id: start_empty_members
    title: Start as many empty members as make a majority with the holders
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
    title: A holder of the data must lead before any further member starts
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

  # 4. validate_cluster_state, on both paths.
  - id: validate_cluster_state
    title: One leader, every member that runs serving the same tree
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
    title: The quorum must hold before brokers are touched
    when: steps.stop_kafka_brokers.succeeded
    pause: "[parameters.settle_time, settings.zookeeper_session_timeout + duration('3s')].max()"

  # 5. restart_kafka_brokers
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
        ${{ cluster.name }} has its quorum again after ${{ run.elapsed }};
        left out: ${{ steps.validate_cluster_state.results.filter(r, !r.answered).map(r, r.target) }}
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
        (see docs/runbooks/zookeeper_hosts_lost.md), then run: selfheal run runbooks/zookeeper_hosts_lost.yaml
  - id: stop_here
    finish: { outcome: escalated, message: *unknown }

  - id: one_is_unseen
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ cluster.name }} has its quorum, and nothing was done. But nobody can tell whether a member that does not serve holds newer data
        than those that do: look at its disk before anybody wipes it.
        ${{ steps.look.results.filter(r, r.problem != '').map(r, r.target.name + ': ' + r.problem) }}
  - id: stop_with_quorum
    finish: { outcome: escalated, message: the ensemble has its quorum and a member cannot be seen }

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
