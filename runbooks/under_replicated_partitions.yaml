# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: under_replicated_partitions
title: Find and recover the broker that causes under-replicated partitions
severity: warning
owner: kafka-platform
description: |
  Repairs under-replicated partitions. The broker that reports them is their leader and is healthy; restarting it would
  take the last good copies offline. The runbook finds the one broker that is missing from all of these partitions, and
  touches no other.

parameters:
  lagging_for: { type: duration, default: 5m, description: How long the trigger waits for a follower that lags }
  patience:
    type: duration
    default: 3m
    description: How long to wait for the cluster to recover on its own; allow for 'replica.lag.time.max.ms' and GC pauses
  catch_up:
    type: duration
    default: 1h
    description: How long the broker may take to catch up with the others

# Site-wide values. The configuration sets them once for all runbooks.
settings:
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }
  one_runbook_per_incident:
    type: bool
    default: false
    description: Whether all Kafka runbooks are watched, so that each trigger leaves the incidents of the others alone

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  found: steps.which_are_missed.results
  not_serving: found.filter(r, !r.serving)
  # A broker that is out of sync in every under-replicated partition.
  missed_by_all: found.filter(r, r.under_replicated > 0 && r.lagging_replicas == r.under_replicated)
  missed_now: steps.still_so.results.filter(r, r.under_replicated > 0 && r.lagging_replicas == r.under_replicated)

triggers:
  - title: Exactly one broker is down
    condition: >-
      brokers.exists_one(b, b.health == 'down') && brokers.filter(b, b.health != 'down').all(b, b.serving)
      && !settings.one_runbook_per_incident
    for: 5m                                # long enough to ignore a planned restart
    cooldown: 1h
    limit: 3 per 24h
  # A full disk, a throttle and a move have their own runbooks.
  - title: A follower lags or a log directory is offline
    condition: >-
      brokers.exists(b, symptom(b, 'focus') == 'replicas' && (has_symptom(b, 'lagging_follower') || has_symptom(b, 'offline_directory')))
      && !brokers.exists(b, has_symptom(b, 'disk_full') || has_symptom(b, 'throttled') || has_symptom(b, 'reassigning'))
    for: parameters.lagging_for
    cooldown: 1h
    limit: 3 per 24h
autonomy: approve
fresh: 5s
deadline: 4h
locks: [cluster]

properties:
  - before: { first: keep_evidence, then: start_broker }
  - before: { first: may_i_restart, then: restart_broker }
  - before: { first: which_are_missed, then: restart_broker }
  - before: { first: still_so, then: restart_broker }
  - never: { together: [start_broker, restart_broker] }
  - at_most: { down_by_us: 1, of: brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 4h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
if_unknown:                                # an unreachable broker may still be serving clients
  escalate: "No action taken on ${{ cluster.name }}, because a check gave no clear result: ${{ run.reason }}"
steps:
  - title: Check the cluster
    steps:
      - id: look
        title: Check the brokers and their replication
        probe: &replication { targets: brokers, kafka: { ask: [metadata, replication] } }
        timeout: 10s
        if_failed: fail
      # Without a quorum the brokers' metadata is frozen.
      - &has_quorum
        title: ZooKeeper or the controllers have a quorum
        ensure: quorum_is_up
        else: >-
          No action taken on ${{ cluster.name }}: a broker that starts or restarts now would stay down, because
          ${{ size(ensemble) > 0 ? 'ZooKeeper has no quorum' : 'the controllers have no leader' }}. Restore the quorum first
          with runbook ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
      - title: Are all partitions fully replicated?
        if: steps.look.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        then:
          - finish: { outcome: not_needed, message: all partitions are fully replicated }
      - title: At most one broker is not serving
        ensure: size(steps.look.results.filter(r, !r.serving)) <= 1
        else: &a_cascade >-
          No action taken on ${{ cluster.name }}: several brokers are not serving. Use runbook cascade_failure to start
          those that are down. If a broker is running but the cluster does not list it as alive, check its log.
        if_unknown: &maybe_a_cascade
          escalate: >-
            No action taken on ${{ cluster.name }}: several brokers may be down. Use runbook cascade_failure to start
            those that can be reached. ${{ run.reason }}
      # Most causes pass on their own: a GC pause, a leader change or a planned restart.
      - id: wait_it_out
        title: Wait for the cluster to recover on its own
        wait:
          targets: brokers
          kafka: { ask: [metadata, replication] }
          until: results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
          every: 10s
          consecutive: 3
        timeout: parameters.patience
        if_timed_out: continue
      - when: steps.wait_it_out.succeeded
        finish: &recovered
          outcome: not_needed
          severity: info
          message: ${{ cluster.name }} is fully replicated again. No action taken.
      - id: which_are_missed
        title: Check the brokers again, and look for offline partitions
        probe: *replication
        timeout: 10s
      - *has_quorum
      - title: Still at most one broker is not serving
        ensure: size(not_serving) <= 1
        else: *a_cascade
        if_unknown: *maybe_a_cascade

  # Start the broker that is down, and leave the brokers that report it alone.
  - title: Is a broker down?
    if: size(not_serving) == 1
    then:
      - title: Select the broker
        set: { missed: "not_serving.map(r, r.target)" }
      # An empty broker could be elected as a leader, and the other replicas would then be truncated to match.
      - id: find_empty_disks
        title: Look for empty log directories
        when: missed.exists(b, 'log_dirs' in b.labels)
        probe: { targets: "missed.filter(b, 'log_dirs' in b.labels)", kafka_storage: {} }
        timeout: 1m
      - title: The broker has its data
        ensure: "!steps.find_empty_disks.succeeded || steps.find_empty_disks.results.all(r, r.has_data)"
        else: "${{ missed }} was not started: it has an empty log directory. Use runbook replace_broker_disk."
        if_unknown:
          escalate: "${{ missed }} was not started, because it may not have its data: ${{ problems(steps.find_empty_disks.results) }}"
      - id: assess_voter
        title: Compare a voter's records with those of its quorum
        when: missed[0] in controllers
        probe: { targets: missed, kafka: { ask: [assessment] } }
        timeout: 20s
      - title: Its quorum would not erase them
        ensure: "!steps.assess_voter.succeeded || !steps.assess_voter.results[0].needs_backup"
        else: "${{ missed }} was not started: it has records that its quorum lacks. Use runbook restart_service."
      - id: keep_evidence
        title: Save diagnostics before the start
        run:
          targets: missed
          script: |
            set -u +e
            umask 077
            folder="${BECOME_STATE_DIR:-$HOME/.selfheal}/evidence/$RUN"
            mkdir -p "$folder" || exit 1
            # Only the evidence of the last 20 runs is kept.
            # shellcheck disable=SC2012 # This script chooses the names.
            QUOTING_STYLE=literal ls -t "${folder%/*}" | tail -n +21 | while read -r old; do rm -rf "${folder%/*}/${old:?}"; done
            { date; uptime; df -P; free; ps -eo pid,ppid,stat,etime,rss,args; } >"$folder/host" 2>&1
            ! command -v journalctl >/dev/null || journalctl --no-pager --lines 2000 >"$folder/journal" 2>&1
            # Print the errors that a start cannot fix, so that the operator sees them first.
            grep -E -h -s -m 3 'No space left on device|OutOfMemoryError|InconsistentClusterId|Address already in use|KafkaStorageException' \
              "$folder/journal" || echo "no known error in the system journal"
          env: { RUN: "${{ run.id }}" }
          effect: changes
          repeat: safe                         # saving diagnostics twice is harmless
        timeout: 1m
        if_failed: fail
      # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
      - id: session_expires
        title: Wait until its old registration in ZooKeeper is gone
        when: size(ensemble) > 0
        wait: { targets: missed, kafka: { ask: [assessment] }, until: "!result.member", every: 1s }
        timeout: settings.zookeeper_session_timeout + duration('3s')
        if_timed_out: continue         # by then the session has expired, even if that cannot be read
      - id: start_broker
        title: Start the broker that is down
        run: { targets: missed, service: kafka, do: start }
        require: brokers.filter(b, !missed.exists(m, m == b)).all(b, b.serving) && quorum_is_up
        timeout: 2m
        retry: { attempts: 2, backoff: fixed, initial: 30s }
    else:
      # A partition without a leader has lost every in-sync replica. An operator must choose among the remaining ones.
      - title: Every partition has a leader
        ensure: "!found.exists(r, r.offline > 0)"
        else: >-
          Partitions of ${{ cluster.name }} have no leader although every broker is serving. Their replicas are on a
          failed disk or out of sync. Check the disks, then use runbook recover_offline_partitions. To list them:
          kafka-topics --describe --unavailable-partitions
      - title: Are partitions being moved?
        if: found.exists(r, r.reassigning > 0)
        then:
          - finish:
              outcome: not_needed
              severity: info
              message: >-
                No action taken on ${{ cluster.name }}: ${{ found.map(r, r.under_replicated).max() }} partitions are
                under-replicated while ${{ found.map(r, r.reassigning).max() }} are being moved.
      - title: The replicas that are out of sync have one broker in common
        ensure: size(missed_by_all) == 1
        else: >-
          No action taken on ${{ cluster.name }}: all brokers are serving, and replicas are out of sync on several of
          them. Check their load and the network between them. Replicas that are out of sync:
          ${{ found.map(r, r.target.name + ' ' + string(r.lagging_replicas)).join(', ') }}.
      - title: Select the suspect
        set: { suspect: "missed_by_all.map(r, r.target)" }
      - id: may_i_restart
        title: Restart the broker that is out of sync?
        approve:
          message: |
            ${{ suspect[0] }} is serving, but it is out of sync in every under-replicated partition of ${{ cluster.name }}.
            The cause may be its disk, its network or its replica fetchers.
            Restart it? Check its disk first: a restart makes a disk problem worse.
          from: [role:sre]
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      - id: still_so
        title: Check the brokers after the approval
        probe: *replication
        timeout: 10s
      - *has_quorum
      - title: Has the cluster recovered?
        if: steps.still_so.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        then:
          - finish: *recovered
      - title: All brokers are still serving
        ensure: steps.still_so.results.all(r, r.serving && r.offline == 0)
      # The broker may have caught up in the meantime, and may now be the only in-sync replica.
      - title: The same broker is still out of sync
        ensure: missed_now.map(r, r.target) == suspect
      - id: restart_broker
        title: Restart the broker
        run: { targets: suspect, expect_targets: 1, service: kafka, do: restart }
        require: brokers.all(b, b.serving) && quorum_is_up
        timeout: 10m                       # SIGTERM needs time to flush logs

  - id: it_takes_connections
    title: Wait until every broker accepts connections
    wait:
      targets: brokers
      kafka: { ask: [metadata, process] }
      until: result.answered
      abort_if: result.exited
      every: 10s
      consecutive: 2
    timeout: 30m                           # log recovery after an unclean shutdown can be slow, and must not be interrupted
  - id: all_replicas
    title: Wait until all partitions are fully replicated
    wait:
      targets: brokers
      kafka: { ask: [metadata, replication] }
      until: results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
      every: 10s
      consecutive: 12                      # for two minutes
    timeout: parameters.catch_up
  - finish: { outcome: succeeded, message: "${{ cluster.name }} is fully replicated again after ${{ run.elapsed }}." }
