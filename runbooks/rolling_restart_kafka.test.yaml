# yaml-language-server: $schema=../schemas/test.schema.json
tests: rolling_restart_kafka.yaml

given:
  cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} }, brokers: { kafka1: {}, kafka2: {}, kafka3: {} } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }
  until: 13h

cases:
  # ── Checks before the first restart ──
  - case: every broker is restarted, the controller last
    seeds: 8
    durations: { start_broker: { min: 20s, max: 4m }, catch_up: { min: 10s, max: 3m } }
    expect:
      outcome: succeeded
      path: [look, ..., nothing_is_moved, roll, everything_in_sync, restart_broker, it_is_in_sync, ..., clients_are_served, everything_in_sync, restart_broker, it_is_in_sync, ..., clients_are_served, everything_in_sync, restart_broker, it_is_in_sync, ..., clients_are_served, ...]
      # kafka1 is the controller.
      commands: [{ kafka2: restart kafka }, { kafka3: restart kafka }, { kafka1: restart kafka }]
      notices: [{ to: oncall, severity: info, says: the controller last }, { severity: info, says: All 3 brokers }]

  - case: with two brokers each restart would leave partitions with one replica
    cluster: { brokers: 2, zookeeper: 3 }
    expect: { outcome: failed, reason: expected were 3 to 1000, path: [look], commands: [] }

  - case: an unhealthy cluster is not touched
    table:
      - row: a broker is down
        timeline: [{ at: 1s, kill: kafka2 }]
      - row: a broker is unreachable
        timeline: [{ at: 1s, cut: kafka2 }]
      - row: a broker's state is unknown, and the others report no missing replicas
        timeline: [{ at: 1s, cut: kafka2 }]
        answers: [{ kafka: { under_replicated: 0, offline: 0 } }]
      - row: partitions are under-replicated
        answers: [{ kafka: { under_replicated: 3, offline: 0 } }]
    expect:
      outcome: escalated
      commands: []
      notices: [{ severity: warning, says: No broker of practice was restarted }]

  - case: while partitions are moved no broker is restarted
    answers: [{ kafka: { reassigning: 2 } }]
    expect:
      outcome: escalated
      commands: []
      notices: [{ says: 2 partitions are being moved }]

  - case: without a quorum the stale counts are not trusted
    table:
      - row: KRaft
        cluster: { zookeeper: 0, controllers: 3 }
        timeline: [{ at: 1s, isolate: [controller1, controller2, controller3] }]
      - row: ZooKeeper
        timeline: [{ at: 1s, kill: [zk1, zk2] }]
    expect: { outcome: escalated, reason: and the probe's user needs DESCRIBE on, commands: [] }

  - case: the rolling restart works in every mode
    table:
      - { row: ZooKeeper, cluster: { min_insync_replicas: 2 } }
      - { row: KRaft, cluster: { zookeeper: 0, controllers: 3, min_insync_replicas: 2 } }
      - { row: combined, cluster: { zookeeper: 0, controllers: combined, min_insync_replicas: 2 } }
    expect: { outcome: succeeded }

  - case: when every write needs all replicas, the operator must accept the blocked writes
    cluster: { min_insync_replicas: 3 }
    table:
      - row: not accepted
        expect: { outcome: escalated, commands: [], notices: [{ says: allow_blocked_writes=true }] }
      - row: accepted
        parameters: { allow_blocked_writes: true }
        expect: { outcome: succeeded }

  - case: an inventory without brokers
    cluster: { brokers: 0, zookeeper: 3 }
    expect: { outcome: failed, path: [look], commands: [] }

  # ── The rolling restart ──
  - case: the run stops at the first broker that does not come back
    table:
      - row: its command fails
        commands: [{ on: kafka3, do: restart, fails: always }]
        expect: { path: [..., "roll[1]/restart_broker", escalate] }
      - row: its command hangs
        commands: [{ on: kafka3, do: restart, hangs: always }]
        expect: { path: [..., "roll[1]/restart_broker", escalate] }
      - row: it does not serve again
        timeline: [{ at: 3m20s, kill: kafka3 }]
        expect: { path: [..., "roll[1]/restart_broker", escalate] }
      - row: its replicas do not catch up
        durations: { catch_up: 40m }
        expect:
          path: [..., "roll[0]/restart_broker", "roll[0]/it_is_in_sync", escalate]
          commands: [{ kafka2: restart kafka }]
    expect:
      outcome: escalated
      commands: [{ kafka2: restart kafka }, { kafka3: restart kafka }]
      notices: [..., { severity: critical, says: "Stopped: kafka" }]

  - case: all replicas must be in sync before the next restart
    answers: [{ kafka: { under_replicated: 7, offline: 0 }, from: 30s }]
    expect: { outcome: escalated, path: [..., roll, everything_in_sync, escalate], commands: [] }

  - case: no broker is restarted without a quorum of ZooKeeper
    timeline: [{ at: 20s, kill: [zk1, zk2] }]
    expect: { outcome: escalated, path: [..., everything_in_sync, restart_broker, escalate], commands: [] }

  - case: the canary checks the clients
    parameters: { canary: /opt/kafka/canary }
    table:
      - row: they are healthy
        answers: [{ ssh: /opt/kafka/canary }]
        expect: { outcome: succeeded }
      - row: they are unhealthy
        answers: [{ ssh: /opt/kafka/canary, exit_status: 1 }]
        expect:
          outcome: escalated
          path: [..., "roll[0]/clients_are_served", escalate]
          commands: [{ kafka2: restart kafka }]

  - case: topics with one replica are named before the first restart
    answers: [{ kafka: { single_replica_topics: [logs, scratch] } }]
    expect: { outcome: succeeded, notices: [{ severity: warning, says: "[logs, scratch]" }, ...] }

cannot_be_walked:
  - { step: roll, on: [skipped, refused], because: is_it_whole leads here only if the controller is known }
  - { step: warn_of_single_replicas, on: refused, because: a broker that reports its replication also lists these topics }
