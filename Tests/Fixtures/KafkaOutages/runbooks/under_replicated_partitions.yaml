# Partitions lack replicas. Brokers report that about the partitions they lead: the broker that reports is the one that is well, and the
# one that is missing says nothing. Restarting whoever complains takes the last good copies away. So the broker that all complaints have
# in common is looked for, and nobody else is touched.
#
#   what is found                                         what is done
#   every partition has all of its replicas               nothing
#   it gets better by itself within 'patience'            nothing
#   partitions are being moved                            nothing: they lack replicas on purpose
#   partitions have no leader at all                      nothing: a person decides which copy counts
#   one broker is down, and all others serve              evidence is kept, and it is started
#   several are down                                      nothing: runbook cascade_failure
#   all serve, and every complaint names the same one     a person is asked, and it is restarted
#   all serve, and complaints name different ones         nothing: it is the network between them, or their load
#
# A broker that cannot be seen may be serving its clients: then nothing is done.
runbook: under_replicated_partitions
title: Find the broker that partitions miss, and bring it back
severity: warning
owner: kafka-platform

parameters:
  patience:
    type: duration
    default: 3m
    description: "How long it may heal by itself: 'replica.lag.time.max.ms' and a garbage collection or two"
  catch_up:
    type: duration
    default: 1h
    description: How long the broker may take until it has caught up with the others

# The configuration says what is so at this site, for all runbooks at once.
settings:
  kafka_bin: { type: string, default: /opt/kafka/bin, description: Where the brokers keep Kafka's own programs }
  bootstrap: { type: string, default: "localhost:9092", description: "The listener that these programs ask, as a broker itself reaches it" }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

triggers:
  - condition: brokers.exists_one(b, b.health == 'down') && brokers.filter(b, b.health != 'down').all(b, b.serving)
    for: 5m                                # a planned restart is none of our business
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
  prints: ["2"]                            # 'complaints' names a broker by its id; without one, no proof would ever come to its restart

steps:
  - id: look
    title: Who serves, and what do they miss?
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: what_is_it
    choose:
      - when: steps.look.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        next: not_needed
      - when: size(steps.look.results.filter(r, !r.serving)) > 1
        next: a_cascade
      - otherwise: wait_it_out
      - if_unknown: cannot_tell            # a broker that nobody reaches may be serving others

  # A pause for garbage, a leader that moved, a planned restart: most of it is over before anybody could help.
  - id: wait_it_out
    title: Does it get better by itself?
    wait:
      targets: brokers
      kafka: { ask: [metadata, replication] }
      until: results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
      every: 10s
      consecutive: 3
    timeout: parameters.patience
    if_timed_out: are_partitions_moved
    if_failed: hand_over
  - id: tell_recovery
    notify: { channels: [oncall], severity: info, message: "${{ cluster.name }} has all of its replicas again; nothing was done." }
  - id: it_was_over
    finish: { outcome: not_needed, message: every partition has all of its replicas again }

  - id: are_partitions_moved
    title: Is somebody moving partitions?
    probe:
      targets: "steps.look.results.filter(r, r.serving).map(r, r.target).slice(0, 1)"
      ssh:
        command:
          - sh
          - -c
          - |
            moves=$("$1/kafka-reassign-partitions.sh" --bootstrap-server "$2" --list) || exit 2
            printf '%s\n' "$moves"
            case $moves in *"No partition reassignments found"*) exit 0 ;; *) exit 1 ;; esac
          - no-moves                       # exit 0: nothing is moved · 1: something is · anything else: cannot tell
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
    timeout: 1m
    if_refused: cannot_tell                # a broker that nobody reaches may be serving others
    if_failed: hand_over
  - id: moved_or_missed
    choose:
      - when: steps.are_partitions_moved.results.exists(r, r.answered && r.exit_status == 1)
        next: being_moved
      - when: steps.are_partitions_moved.results.all(r, r.answered && r.exit_status == 0)
        next: which_are_missed
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  # ── Which broker do they miss? ──
  - id: which_are_missed
    title: Who serves by now, and is any partition without a leader?
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: who_is_it
    choose:
      - when: size(steps.which_are_missed.results.filter(r, !r.serving)) > 1
        next: a_cascade
      # Without a leader a partition has lost every copy that was in sync. Which of the others counts is no question for a program.
      - when: size(steps.which_are_missed.results.filter(r, !r.serving)) == 1
        next: the_one_that_is_down
      - when: steps.which_are_missed.results.exists(r, r.offline > 0)
        next: without_leader
      - when: steps.which_are_missed.results.all(r, r.serving)
        next: complaints
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  # ── One broker is down: the dead one is healed, not the ones that report it. ──
  - id: the_one_that_is_down
    set: { missed: "steps.which_are_missed.results.filter(r, !r.serving).map(r, r.target)" }
  - id: keep_evidence
    title: Keep what it has to say before a start covers it
    run:
      targets: "steps.which_are_missed.results.filter(r, !r.serving).map(r, r.target)"
      script: |
        set -u +e
        umask 077
        folder="$HOME/.selfheal/evidence/$RUN"
        mkdir -p "$folder" || exit 1
        { date; uptime; df -P; free; ps -eo pid,ppid,stat,etime,rss,args; } >"$folder/host" 2>&1
        ! command -v journalctl >/dev/null || journalctl --no-pager --lines 2000 >"$folder/journal" 2>&1
        # What no start heals: said here, so that a person reads it first.
        grep -E -h -s -m 3 'No space left on device|OutOfMemoryError|InconsistentClusterId|Address already in use|KafkaStorageException' \
          "$folder/journal" || echo "nothing known in its journal"
      env: { RUN: "${{ run.id }}" }
      effect: changes
      repeat: safe                         # evidence that is kept again is the same evidence, or newer
    timeout: 1m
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

  # ── All serve. Each complaint is a partition with a list of who should have it and a list of who has. ──
  - id: complaints
    title: Is there one broker that every complaint misses?
    probe: &missed_by_all
      targets: "[brokers[0]]"
      ssh:
        command:
          - sh
          - -c
          - |
            list=$("$1/kafka-topics.sh" --bootstrap-server "$2" --describe --under-replicated-partitions) || exit 2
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
                  printf "broker %s is missed by %d of %d partitions\n", id, missed[id], partitions
                  if (missed[id] == partitions) { common++; one = id }
                }
                if (partitions == 0) exit 3
                if (leaderless) { printf "%d have no leader\n", leaderless; exit 4 }
                if (common != 1) exit 1
                print one
              }'
          # exit 0: one broker, whose id is the last line · 1: none or several · 4: some have no leader · else: cannot tell
          - missed-by-all
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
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
    title: Restart the broker that every complaint misses?
    approve:
      message: |
        Every partition of ${{ cluster.name }} that lacks a replica lacks the one on ${{ suspect }}, and it serves: its disk, its
        network or its fetchers are ill. ${{ steps.complaints.results.map(r, r.stdout) }}
        Restart it? If its disk is what is ill, a restart makes it worse: look at it first.
      from: [role:sre]
      needed: 1
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_failed: hand_over
  # The answer may have taken half an hour.
  - id: still_so
    title: Do partitions still miss it, and does everybody serve?
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: is_it_still_so
    choose:
      - when: steps.still_so.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        next: tell_recovery
      - when: steps.still_so.results.all(r, r.serving && r.offline == 0)
        next: complaints_again
      - otherwise: hand_over
      - if_unknown: cannot_tell
  # Meanwhile it may have caught up, and be the only one that is in sync.
  - id: complaints_again
    title: Is it still the one that every complaint misses?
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

  # ── Both ways: it comes up, and then it catches up. ──
  - id: it_takes_connections
    title: Every broker takes connections
    wait: { targets: brokers, tcp: { port: broker }, until: result.open, every: 10s, consecutive: 2 }
    timeout: 30m                           # after an unclean end it reads its logs first; nobody restarts it meanwhile
    if_failed: hand_over
  - id: all_replicas
    title: Every partition has all of its replicas
    wait:
      targets: brokers
      kafka: { ask: [metadata, replication] }
      until: results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
      every: 10s
      consecutive: 12                      # for two minutes
    timeout: parameters.catch_up
    if_failed: hand_over
  - id: announce
    notify: { channels: [oncall], severity: info, message: "${{ cluster.name }} has all of its replicas again after ${{ run.elapsed }}." }
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out ──
  - id: being_moved
    notify:
      channels: [oncall]
      severity: info
      message: >-
        Partitions of ${{ cluster.name }} lack replicas because they are being moved; nothing was done.
        ${{ steps.are_partitions_moved.results.map(r, r.stdout) }}
  - id: leave_the_move
    finish: { outcome: not_needed, message: partitions are being moved }

  - id: a_cascade
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Several brokers of ${{ cluster.name }} do not serve, and nothing was done. Runbook cascade_failure brings back those that are down. Those
        that run, and that the cluster does not count among the living, need a person: look at their logs.
  - id: stop_for_cascade
    finish: { outcome: escalated, message: several brokers do not serve }

  - id: without_leader
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Partitions of ${{ cluster.name }} have no leader although every broker serves: their copies are on a broken disk, or none of them
        is in sync. Which copy counts is for a person to decide, partition by partition, after the disks were looked at.
        'kafka-topics.sh --describe --unavailable-partitions' lists them.
  - id: stop_without_leader
    finish: { outcome: escalated, message: partitions have no leader although every broker serves }

  - id: no_common_cause
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Partitions of ${{ cluster.name }} lack replicas on different brokers, and all brokers serve: look at the network between them and at
        their load. No broker was touched. ${{ steps.complaints.results.map(r, r.stdout) }}
  - id: stop_without_suspect
    finish: { outcome: escalated, message: complaints have no broker in common }

  - id: cannot_tell
    notify: { channels: [oncall], severity: critical, message: "Nothing was done to ${{ cluster.name }}: ${{ run.reason }}" }
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: every partition has all of its replicas }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
