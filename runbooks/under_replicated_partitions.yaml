# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Repairs under-replicated partitions. The broker that reports them is their leader and is healthy; restarting it would
# take the last good copies offline. The runbook finds the one broker that is missing from all of these partitions, and
# touches no other.
#
# Findings and actions:
# - All partitions are fully replicated, or recover within 'patience': no action.
# - The cluster has no quorum: escalate to zookeeper_quorum_loss or kraft_quorum_loss.
# - Partitions are being reassigned: no action, because a restart would delay the reassignment.
# - Partitions have no leader: escalate, because an operator must choose which replica to keep.
# - One broker is down and all others are serving: save diagnostics and start it.
# - Several brokers are down: escalate to cascade_failure.
# - All are serving, and the same broker is out of sync everywhere: ask for approval, then restart it.
# - All are serving, and different brokers are out of sync: escalate. The cause is the network or the load.
# - A broker is unreachable: escalate, because it may still be serving clients.
runbook: under_replicated_partitions
title: Find and recover the broker that causes under-replicated partitions
severity: warning
owner: kafka-platform

parameters:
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
  kafka_bin: { type: string, default: /opt/kafka/bin, description: The directory of Kafka's command-line tools on the brokers }
  bootstrap: { type: string, default: "localhost:9092", description: "The bootstrap server for Kafka's tools, as reached from a broker" }
  command_config: { type: string, default: "", description: "A client properties file on the brokers, for a listener with SASL or TLS" }
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

triggers:
  - condition: brokers.exists_one(b, b.health == 'down') && brokers.filter(b, b.health != 'down').all(b, b.serving)
    for: 5m                                # long enough to ignore a planned restart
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
  - before: { first: complaints_again, then: restart_broker }
  - never: { together: [start_broker, restart_broker] }
  - at_most: { down_by_us: 1, of: brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 4h5m }
  - possible: { ends: succeeded }
assume:
  prints: ["2"]                            # 'complaints' prints a broker id; without one, 'verify' would never reach the restart

steps:
  - id: look
    title: Check the brokers and their replication
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: what_is_it
    choose:
      # Without a quorum the brokers' metadata is frozen, and in ZooKeeper mode kafka-topics.sh would block their request handlers.
      - when: &no_quorum >-
          (size(ensemble) > 0 && size(ensemble.filter(n, n.serving)) < quorum(ensemble))
          || (size(controllers) > 0 && size(controllers.filter(n, n.serving)) < quorum(controllers))
        next: quorum_first
      - when: steps.look.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        next: not_needed
      - when: size(steps.look.results.filter(r, !r.serving)) > 1
        next: a_cascade
      - otherwise: wait_it_out
      - if_unknown: cannot_tell            # an unreachable broker may still be serving clients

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
    if_timed_out: which_are_missed
    if_failed: hand_over
  - id: tell_recovery
    notify: { channels: [oncall], severity: info, message: "${{ cluster.name }} is fully replicated again. No action taken." }
  - id: it_was_over
    finish: { outcome: not_needed, message: all partitions are fully replicated again }

  # ── Find the broker that is out of sync ──
  - id: which_are_missed
    title: Check the brokers again, and look for offline partitions
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: who_is_it
    choose:
      - when: *no_quorum
        next: quorum_first
      - when: size(steps.which_are_missed.results.filter(r, !r.serving)) > 1
        next: a_cascade
      # A partition without a leader has lost every in-sync replica. An operator must choose among the remaining ones.
      - when: size(steps.which_are_missed.results.filter(r, !r.serving)) == 1
        next: the_one_that_is_down
      - when: steps.which_are_missed.results.exists(r, r.offline > 0)
        next: without_leader
      - when: steps.which_are_missed.results.exists(r, r.reassigning > 0)
        next: being_moved
      - when: steps.which_are_missed.results.all(r, r.serving)
        next: complaints
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  # ── One broker is down: start that one, and leave the brokers that report it alone ──
  - id: the_one_that_is_down
    set: { missed: "steps.which_are_missed.results.filter(r, !r.serving).map(r, r.target)" }
  - id: keep_evidence
    title: Save diagnostics before the start
    run:
      targets: "steps.which_are_missed.results.filter(r, !r.serving).map(r, r.target)"
      script: |
        set -u
        umask 077
        folder="$HOME/.selfheal/evidence/$RUN"
        mkdir -p "$folder" || exit 1
        # Only the evidence of the last 20 runs is kept.
        ls -t "$HOME/.selfheal/evidence" | tail -n +21 | while read -r old; do rm -rf "$HOME/.selfheal/evidence/${old:?}"; done
        { date; uptime; df -P; free; ps -eo pid,ppid,stat,etime,rss,args; } >"$folder/host" 2>&1
        ! command -v journalctl >/dev/null || journalctl --no-pager --lines 2000 >"$folder/journal" 2>&1
        # Print the errors that a start cannot fix, so that the operator sees them first.
        grep -E -h -s -m 3 'No space left on device|OutOfMemoryError|InconsistentClusterId|Address already in use|KafkaStorageException' \
          "$folder/journal" || echo "no known error in the system journal"
      env: { RUN: "${{ run.id }}" }
      effect: changes
      repeat: safe                         # saving diagnostics twice is harmless
    timeout: 1m
  # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
  - id: session_expires
    when: size(ensemble) > 0
    pause: settings.zookeeper_session_timeout + duration('3s')
  - id: start_broker
    title: Start the broker that is down
    run: { targets: missed, service: kafka, do: start }
    require: >-
      brokers.filter(b, !missed.exists(m, m == b)).all(b, b.serving)
      && (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
    timeout: 2m
    retry: { attempts: 2, backoff: fixed, initial: 30s }
    if_failed: hand_over
    next: it_takes_connections

  # ── All brokers are serving: compare the replicas of each partition with its in-sync replicas ──
  - id: complaints
    title: Look for one broker that is out of sync in every affected partition
    probe: &missed_by_all
      targets: "[brokers[0]]"
      ssh:
        command:
          - sh
          - -c
          - |
            list=$("$1/kafka-topics.sh" --bootstrap-server "$2" ${3:+--command-config "$3"} --describe --under-replicated-partitions) || exit 2
            printf '%s\n' "$list" | awk '
              /Replicas:/ && /Isr:/ {
                partitions++
                if ($0 ~ /Leader: *(none|-1)/) leaderless++
                wanted = $0; sub(/.*Replicas: */, "", wanted); sub(/[ \t].*/, "", wanted)
                have = $0; sub(/.*Isr: */, "", have); sub(/[ \t].*/, "", have)
                n = split(wanted, ids, ",")
                for (i = 1; i <= n; i++) if (index("," have ",", "," ids[i] ",") == 0) missed[ids[i]]++
              }
              END {
                for (id in missed) {
                  printf "broker %s is out of sync in %d of %d partitions\n", id, missed[id], partitions
                  if (missed[id] == partitions) { common++; one = id }
                }
                if (partitions == 0) exit 3
                if (leaderless) { printf "%d have no leader\n", leaderless; exit 4 }
                if (common != 1) exit 1
                print one
              }'
          # exit 0: one broker, whose id is the last line; 1: none or several; 4: some have no leader; other: unknown
          - missed-by-all
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
    timeout: 1m
  - id: one_or_many
    choose:
      - when: steps.complaints.results.all(r, r.answered && r.exit_status == 0)
        next: name_it
      - when: steps.complaints.results.exists(r, r.answered && r.exit_status == 1)
        next: no_common_cause
      - when: steps.complaints.results.exists(r, r.answered && r.exit_status == 4)
        next: without_leader
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  - id: name_it
    set: { suspect: "brokers.filter(b, steps.complaints.results.exists(r, r.stdout.trim().split('\\n').exists(l, l == string(b.id))))" }
  - id: may_i_restart
    title: Restart the broker that is out of sync?
    approve:
      message: |
        ${{ suspect }} is serving, but it is out of sync in every under-replicated partition of ${{ cluster.name }}.
        The cause may be its disk, its network or its replica fetchers. ${{ steps.complaints.results.map(r, r.stdout) }}
        Restart it? Check its disk first: a restart makes a disk problem worse.
      from: [role:sre]
      needed: 1
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_failed: hand_over
  # The approval can take 30 minutes, so repeat the checks.
  - id: still_so
    title: Check that partitions are still under-replicated and all brokers are serving
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: is_it_still_so
    choose:
      - when: *no_quorum
        next: quorum_first
      - when: steps.still_so.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        next: tell_recovery
      - when: steps.still_so.results.all(r, r.serving && r.offline == 0)
        next: complaints_again
      - otherwise: hand_over
      - if_unknown: cannot_tell
  # The broker may have caught up in the meantime, and may now be the only in-sync replica.
  - id: complaints_again
    title: Check that the same broker is still out of sync
    probe: *missed_by_all
    timeout: 1m
  - id: is_it_the_same
    choose:
      - when: >-
          steps.complaints_again.results.all(r, r.answered && r.exit_status == 0
          && suspect.all(b, r.stdout.trim().split('\n').exists(l, l == string(b.id))))
        next: restart_broker
      - otherwise: hand_over
      - if_unknown: hand_over
  - id: restart_broker
    run: { targets: suspect, expect_targets: 1, service: kafka, do: restart }
    require: >-
      brokers.all(b, b.serving)
      && (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
    timeout: 10m                           # SIGTERM needs time to flush logs
    if_failed: hand_over

  # ── After a start or a restart, wait for the broker to come up and catch up ──
  - id: it_takes_connections
    title: Wait until every broker accepts connections
    wait: { targets: brokers, tcp: { port: broker }, until: result.open, every: 10s, consecutive: 2 }
    timeout: 30m                           # log recovery after an unclean shutdown can be slow, and must not be interrupted
    if_failed: hand_over
  - id: all_replicas
    title: Wait until all partitions are fully replicated
    wait:
      targets: brokers
      kafka: { ask: [metadata, replication] }
      until: results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
      every: 10s
      consecutive: 12                      # for two minutes
    timeout: parameters.catch_up
    if_failed: hand_over
  - id: announce
    notify: { channels: [oncall], severity: info, message: "${{ cluster.name }} is fully replicated again after ${{ run.elapsed }}." }
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out ──
  - id: being_moved
    notify:
      channels: [oncall]
      severity: info
      message: >-
        No action taken on ${{ cluster.name }}: ${{ steps.which_are_missed.results.map(r, r.under_replicated).max() }} partitions are
        under-replicated while ${{ steps.which_are_missed.results.map(r, r.reassigning).max() }} are being moved.
  - id: leave_the_move
    finish: { outcome: not_needed, message: partitions are being moved }

  - id: quorum_first
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ cluster.name }}: ${{ size(ensemble) > 0 ? 'ZooKeeper has no quorum' : 'the controllers have no leader' }}, and a
        broker that starts or restarts now would stay down. Restore the quorum first with
        runbook ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
  - id: stop_before_quorum
    finish: { outcome: escalated, message: the cluster has no quorum }

  - id: a_cascade
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ cluster.name }}: several brokers are not serving. Use runbook cascade_failure to start
        those that are down. If a broker is running but the cluster does not list it as alive, check its log.
  - id: stop_for_cascade
    finish: { outcome: escalated, message: several brokers are not serving }

  - id: without_leader
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Partitions of ${{ cluster.name }} have no leader although every broker is serving. Their replicas are on a
        failed disk or out of sync. Check the disks, then choose which replica to keep for each partition. To list them:
        kafka-topics.sh --describe --unavailable-partitions
  - id: stop_without_leader
    finish: { outcome: escalated, message: partitions have no leader although every broker is serving }

  - id: no_common_cause
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ cluster.name }}: all brokers are serving, and replicas are out of sync on several of
        them. Check their load and the network between them. ${{ steps.complaints.results.map(r, r.stdout) }}
  - id: stop_without_suspect
    finish: { outcome: escalated, message: replicas are out of sync on several brokers }

  - id: cannot_tell
    notify: { channels: [oncall], severity: critical, message: "No action taken on ${{ cluster.name }}, because a check gave no clear result: ${{ run.reason }}" }
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: all partitions are fully replicated }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
