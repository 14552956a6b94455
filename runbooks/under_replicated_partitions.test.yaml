# yaml-language-server: $schema=../schemas/test.schema.json
tests: under_replicated_partitions.yaml

given:
  cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} }, brokers: { kafka1: {}, kafka2: {}, kafka3: {} } }
  people: { ada: { roles: sre, after: 2m } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }
  until: 6h

cases:
  # ── Detecting the problem ──
  - case: all partitions are fully replicated
    expect: { outcome: not_needed, reason: all partitions are fully replicated, commands: [], notices: [] }

  - case: the trigger fires after one broker is down for five minutes
    start: on_trigger
    timeline: [{ at: 20s, kill: kafka2 }]
    expect: { outcome: succeeded, path: [look, ..., wait_it_out, ...] }

  - case: a voter whose records its quorum lacks is left to restart_service
    cluster: { zookeeper: 0, controllers: combined }
    timeline: [{ at: 1s, kill: kafka2 }]
    answers: [{ kafka: { needs_backup: true }, while: [down] }]
    expect: { outcome: escalated, reason: Use runbook restart_service, commands: [] }

  - case: several brokers are down
    timeline: [{ at: 1s, kill: [kafka2, kafka3] }]
    expect: { outcome: escalated, reason: Use runbook cascade_failure to start those that, commands: [] }

  - case: an unreachable broker may still be serving clients
    timeline: [{ at: 1s, cut: kafka2 }]
    answers: [{ kafka: { under_replicated: 0, offline: 0 } }]
    expect: { outcome: escalated, reason: because a check gave no clear result, commands: [] }

  - case: no action is taken if the cluster recovers on its own
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }, { kafka: { under_replicated: 0, offline: 0 }, from: 1m }]
    expect:
      outcome: not_needed
      path: [look, ..., wait_it_out, ...]
      commands: []
      notices: [{ severity: info, says: No action taken }]

  # ── Reassignments ──
  - case: no serving broker is restarted while partitions are moved
    answers: [{ kafka: { under_replicated: 31, offline: 0, reassigning: 2 } }]
    expect:
      outcome: not_needed
      path: [..., wait_it_out, ..., which_are_missed, ...]
      reason: partitions are under-replicated while
      commands: []

  # ── The quorum comes first ──
  - case: without a quorum nothing is done
    answers:
      - &behind { kafka: { under_replicated: 31, offline: 0 } }
      - &missed { kafka: { under_replicated: 31, offline: 0, lagging_replicas: 31 }, on: kafka2 }
    table:
      - row: from the start
        timeline: [{ at: 1s, kill: [zk1, zk2] }]
      - row: during the wait
        timeline: [{ at: 1m, kill: [zk1, zk2] }]
        expect: { path: [..., which_are_missed, ...] }
      - row: during the approval
        timeline: [{ at: 4m, kill: [zk1, zk2] }]
      - row: KRaft
        cluster: { zookeeper: 0, controllers: 3 }
        timeline: [{ at: 1s, isolate: [controller1, controller2, controller3] }]
    expect: { outcome: escalated, commands: [], notices: [{ severity: critical, says: Restore the quorum first }] }

  - case: a broker that is down is started in every mode
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - { row: KRaft, cluster: { zookeeper: 0, controllers: 3, min_insync_replicas: 2 } }
      - { row: combined, cluster: { zookeeper: 0, controllers: combined, min_insync_replicas: 3 } }
    expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: start kafka }] }

  # ── Finding the broker ──
  - case: the down broker is started after its diagnostics are saved
    seeds: 4
    durations: { start_broker: { min: 20s, max: 2m }, catch_up: { min: 10s, max: 5m } }
    timeline: [{ at: 1s, kill: kafka2 }]
    expect:
      outcome: succeeded
      path: [look, ..., wait_it_out, ..., which_are_missed, ..., keep_evidence, session_expires, start_broker, it_takes_connections, all_replicas, ...]
      commands: [{ kafka2: script }, { kafka2: start kafka }]

  - case: the brokers are probed again after the wait
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - row: by now several are down
        timeline: [{ at: 2m, kill: kafka3 }]
        expect: { path: [..., which_are_missed, ...], reason: Use runbook cascade_failure to start those that }
      - row: by now another one is unreachable
        timeline: [{ at: 2m, cut: kafka3 }]
        expect: { path: [..., which_are_missed, ...], reason: kafka3 }
      - row: it can no longer be reached
        timeline: [{ at: 2m, cut: kafka2 }]
        expect: { path: [..., which_are_missed, ...], reason: because a check gave no clear result }
    expect: { outcome: escalated, commands: [] }

  - case: partitions without a leader escalate
    answers: [{ kafka: { under_replicated: 31, offline: 4 } }]
    expect: { outcome: escalated, reason: have no leader although every broker is, commands: [] }

  - case: the broker that is out of sync everywhere is restarted after an approval
    answers: [*behind, *missed, { kafka: { under_replicated: 0, offline: 0 }, from: 6m }]
    expect:
      outcome: succeeded
      path: [..., may_i_restart, still_so, ..., restart_broker, it_takes_connections, all_replicas, ...]
      commands: [{ kafka2: restart kafka }]

  - case: no broker is restarted if several are out of sync
    table:
      - row: each in some of the partitions
        answers: [*behind, { kafka: { under_replicated: 31, offline: 0, lagging_replicas: 30 }, on: kafka2 }]
      - row: two in all of them
        answers: [*behind, *missed, { kafka: { under_replicated: 31, offline: 0, lagging_replicas: 31 }, on: kafka3 }]
    expect: { outcome: escalated, reason: and replicas are out of sync on, commands: [] }

  - case: without an approval nothing is restarted
    answers: [*behind, *missed]
    table:
      - row: denied
        people: { ada: { answer: deny } }
      - row: nobody answers
        people: { ada: { answer: never } }
        expect: { ends_after: 30m }
    expect: { outcome: escalated, path: [..., may_i_restart, escalate], commands: [] }

  - case: the checks are repeated after the approval
    answers: [*behind, *missed]
    table:
      - row: the partitions have recovered
        answers: [{ kafka: { under_replicated: 0, offline: 0 }, from: 4m }]
        expect: { outcome: not_needed, reason: is fully replicated again }
      - row: another broker is out of sync by now
        answers:
          - { kafka: { under_replicated: 31, offline: 0 }, from: 4m }
          - { kafka: { under_replicated: 31, offline: 0, lagging_replicas: 31 }, on: kafka3, from: 4m }
        expect: { outcome: escalated, reason: "'The same broker is still out of sync' failed" }
      - row: another broker failed
        timeline: [{ at: 4m, kill: kafka3 }]
        expect: { outcome: escalated, reason: "'All brokers are still serving' failed" }
      - row: a broker is unreachable
        timeline: [{ at: 4m, cut: kafka3 }]
        expect: { outcome: escalated, reason: because a check gave no clear result }
    expect: { commands: [] }

  # ── Failing commands ──
  - case: a command that fails or hangs escalates
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - row: saving the diagnostics fails
        commands: [{ on: kafka2, step: keep_evidence, fails: always }]
        expect: { outcome: failed, path: [..., keep_evidence] }
      - row: saving the diagnostics hangs
        commands: [{ on: kafka2, step: keep_evidence, hangs: always }]
        expect: { outcome: failed, path: [..., keep_evidence] }
      - row: the start fails
        commands: [{ on: kafka2, do: start, fails: always }]
        expect: { outcome: escalated, path: [..., start_broker, escalate] }
      - row: the start hangs
        commands: [{ on: kafka2, do: start, hangs: always }]
        expect: { outcome: escalated, path: [..., start_broker, escalate] }
      - row: the ensemble has no leader
        timeline: [{ at: 3m20s, kill: [zk1, zk2] }]
        probe_results: [{ step: session_expires, result: { answered: false } }]
        expect: { outcome: escalated, path: [..., start_broker, escalate] }
      - row: it accepts no connections
        durations: { start_broker: 2h }
        expect: { outcome: escalated, path: [..., it_takes_connections, escalate] }
      - row: it does not catch up
        durations: { catch_up: 2h }
        expect: { outcome: escalated, path: [..., all_replicas, escalate] }

  - case: a failed restart escalates
    answers: [*behind, *missed]
    table:
      - row: it fails
        commands: [{ on: kafka2, do: restart, fails: always }]
      - row: it hangs
        commands: [{ on: kafka2, do: restart, hangs: always }]
      - row: another broker has failed since the last check
        timeline: [{ at: 4m, kill: kafka3 }]
        probe_results:
          - { step: still_so, on: kafka3, result: { serving: true, under_replicated: 31, offline: 0, lagging_replicas: 0 } }
    expect: { outcome: escalated, path: [..., restart_broker, escalate] }

  - case: an inventory without brokers
    cluster: { brokers: 0 }
    expect: { outcome: failed, path: [look], commands: [] }

  - case: a broker that exits at start is reported at once
    timeline: [{ at: 1s, kill: kafka2 }, { at: 3m36s, kill: kafka2 }]
    expect: { outcome: escalated, path: [..., start_broker, it_takes_connections, escalate], ends_within: 4m }

  - case: a broker with an empty disk is not started
    cluster: { brokers: { kafka2: { labels: { log_dirs: /var/lib/kafka } } } }
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - { row: it is empty, answers: [{ kafka_storage: log_dirs, has_data: false }], expect: { reason: replace_broker_disk } }
      - { row: it cannot be checked, answers: [{ kafka_storage: log_dirs, silent: true }], expect: { reason: may not have } }
    expect: { outcome: escalated, commands: [] }

  - case: with one more dead host, the start is left to cascade_failure, which looks for stale replicas
    timeline: [{ at: 1s, kill: kafka2 }, { at: 1s, cut: kafka3 }]
    expect: { outcome: escalated, commands: [], reason: kafka3 }

cannot_be_walked:
  - { step: find_empty_disks, on: refused, because: its 'when' has found a broker with the label }
