# yaml-language-server: $schema=../schemas/test.schema.json
tests: cascade_failure.yaml

given:
  cluster:
    zookeeper: { zk1: {}, zk2: {}, zk3: {} }
    brokers: { kafka1: {}, kafka2: {}, kafka3: {}, kafka4: {}, kafka5: {}, kafka6: {} }
  durations: { start_broker: 20s, catch_up: 20s, command: 500ms, probe: 10ms, notice: 200ms, election: 500ms }
  start: { at: 10s }

cases:
  - case: "example: three of five brokers fail within 45 seconds, and are started one at a time"
    cluster: { brokers: 5, partitions: 60 }
    timeline: [{ at: 0s, kill: kafka1 }, { at: 30s, kill: kafka2 }, { at: 45s, kill: kafka4 }]
    durations: { start_broker: 140s, catch_up: 65s }
    monitors: { every: 15s, down_after: 1 }
    start: on_trigger
    watch: { ask: { from: [role:sre] } }
    people: { ada: { roles: [sre] } }
    expect:
      outcome: succeeded
      commands: [{ kafka1: start kafka }, { kafka2: start kafka }, { kafka4: start kafka }]

  - case: every broker is up
    expect: { outcome: not_needed, reason: every broker accepts connections, commands: [], notices: [] }

  - case: the trigger fires when two brokers fail
    start: on_trigger
    timeline: [{ at: 1s, kill: [kafka2, kafka5] }]
    expect: { outcome: succeeded, commands: [{ kafka2: start kafka }, { kafka5: start kafka }] }

  - case: the trigger does not fire for one failed broker
    start: on_trigger
    timeline: [{ at: 1s, kill: kafka2 }]
    until: 1h
    expect: { outcome: not_started }

  - case: the trigger fires when most brokers fail
    start: on_trigger
    timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3, kafka4] }]
    expect:
      outcome: succeeded
      commands: [{ kafka1: start kafka }, { kafka2: start kafka }, { kafka3: start kafka }, { kafka4: start kafka }]

  - case: only the last broker has in-sync replicas, so the earlier starts do not improve the counts
    cluster: { zookeeper: 3, brokers: 3 }
    timeline: [{ at: 1s, kill: kafka1 }, { at: 2s, kill: kafka2 }, { at: 3s, kill: kafka3 }]
    expect:
      outcome: succeeded
      commands: [{ kafka1: start kafka }, { kafka2: start kafka }, { kafka3: start kafka }]

  - case: the cluster of another datacenter is ignored
    cluster:
      zookeeper: 3
      brokers:
        { a1: { datacenter: a }, a2: { datacenter: a }, a3: { datacenter: a }, b1: { datacenter: b }, b2: { datacenter: b } }
    timeline: [{ at: 1s, kill: a1 }, { at: 2s, kill: a2 }]
    expect: { outcome: succeeded, commands: [{ a1: start kafka }, { a2: start kafka }] }

  - case: two of three brokers come back for any min.insync.replicas, in every mode
    cluster: { brokers: 3 }
    timeline: [{ at: 1s, kill: [kafka2, kafka3] }]
    table:
      - { row: ZooKeeper and 1, cluster: { min_insync_replicas: 1 } }
      - { row: ZooKeeper and 2, cluster: { min_insync_replicas: 2 } }
      - { row: ZooKeeper and 3, cluster: { min_insync_replicas: 3 } }
      - { row: KRaft and 1, cluster: { zookeeper: 0, controllers: 3, min_insync_replicas: 1 } }
      - { row: KRaft and 2, cluster: { zookeeper: 0, controllers: 3, min_insync_replicas: 2 } }
      - { row: KRaft and 3, cluster: { zookeeper: 0, controllers: 3, min_insync_replicas: 3 } }
      - { row: combined and 1, cluster: { zookeeper: 0, controllers: combined, min_insync_replicas: 1 } }
      - { row: combined and 2, cluster: { zookeeper: 0, controllers: combined, min_insync_replicas: 2 } }
      - { row: combined and 3, cluster: { zookeeper: 0, controllers: combined, min_insync_replicas: 3 } }
    expect:
      outcome: succeeded
      commands: [{ kafka2: start kafka }, { kafka3: start kafka }]
      notices: [{ severity: critical }, { severity: info, says: has recovered }]

  - case: a combined cluster that is completely down gets its controller majority first
    cluster: { zookeeper: 0, brokers: 3, controllers: combined }
    timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }]
    expect:
      outcome: succeeded
      commands: [{ kafka1: start kafka }, { kafka2: start kafka }, { kafka3: start kafka }]

  - case: a short settle_time still outlasts the ZooKeeper sessions
    cluster: { brokers: 3 }
    parameters: { settle_time: 1s }
    timeline: [{ at: 9s, kill: [kafka2, kafka3] }]
    expect: { outcome: succeeded, commands: [{ kafka2: start kafka }, { kafka3: start kafka }] }

  - case: brokers are started when their old registrations are gone, however long a session could last
    cluster: { brokers: 3, min_insync_replicas: 2 }
    settings: { zookeeper_session_timeout: 10m }
    timeline: [{ at: 9s, kill: [kafka2, kafka3] }]
    table:
      - row: ZooKeeper says so
        expect: { ends_within: 3m }
      - row: the registrations cannot be read
        probe_results: [{ step: sessions_expire, result: { answered: false } }]
        expect: { ends_after: 10m }
    expect: { outcome: succeeded, commands: [{ kafka2: start kafka }, { kafka3: start kafka }] }

  - case: a broker that catches up slowly does not keep the next one down
    cluster: { brokers: 3 }
    durations: { catch_up: 20m }
    timeline: [{ at: 1s, kill: [kafka2, kafka3] }]
    expect:
      outcome: succeeded
      commands: [{ kafka2: start kafka }, { kafka3: start kafka }]
      notices: [..., { severity: warning, says: kafka2 of practice has not caught up }, ...]

  - case: a short outage is not a cascade
    start: on_trigger
    monitors: { every: 5s }
    timeline: [{ at: 1s, cut: [kafka1, kafka2, kafka3, kafka4] }, { at: 12s, heal: [kafka1, kafka2, kafka3, kafka4] }]
    until: 10m
    expect: { outcome: not_started }

  - case: brokers are brought back one at a time while writes work
    cluster: &spare { min_insync_replicas: 1 }
    timeline: [&four { at: 1s, kill: [kafka1, kafka2, kafka4, kafka5] }]
    expect:
      outcome: succeeded
      path: [look, ..., announce_start, ..., look_again, ..., recover_brokers, ..., start_broker, ..., broker_recovers, broker_catches_up, ..., start_broker, ..., broker_recovers, broker_catches_up, ..., start_broker, ..., broker_recovers, broker_catches_up, ..., start_broker, ..., broker_recovers, broker_catches_up, ..., validate_cluster, ...]
      commands: [{ kafka1: start kafka }, { kafka2: start kafka }, { kafka4: start kafka }, { kafka5: start kafka }]
      notices: [{ severity: critical, says: conservative recovery }, { severity: info, says: has recovered }]
      # Includes three pauses of two minutes.
      ends_after: 6m
      ends_within: 20m

  - case: every broker is down
    timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3, kafka4, kafka5, kafka6] }]
    expect: { outcome: succeeded, path: [..., "recover_brokers[0]/start_broker", ...] }

  - case: without a ZooKeeper quorum no broker is started
    timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3, kafka4, zk1, zk2] }]
    expect:
      outcome: escalated
      commands: []
      notices: [{ severity: critical, says: runbook zookeeper_quorum_loss }]

  - case: a cluster without ZooKeeper
    cluster:
      zookeeper: 0
      nodes:
        controller1: { roles: kraft_controller, service: kafka_controller }
        controller2: { roles: kraft_controller, service: kafka_controller }
        controller3: { roles: kraft_controller, service: kafka_controller }
    timeline: [{ at: 1s, kill: [kafka1, kafka2] }]
    table:
      - row: its controllers have a leader
        expect: { outcome: succeeded, commands: [{ kafka1: start kafka }, { kafka2: start kafka }] }
      - row: its controllers have none
        timeline: [{ at: 1s, kill: [controller1, controller2] }]
        expect:
          outcome: escalated
          commands: []
          notices: [{ severity: critical, says: runbook kraft_quorum_loss }]

  - case: unreachable brokers may still be serving clients
    timeline: [{ at: 1s, cut: [kafka1, kafka2, kafka3, kafka4] }]
    expect: { outcome: escalated, reason: may still be serving clients, commands: [] }

  - case: nothing is started while brokers keep failing and writes work
    cluster: *spare
    timeline: [{ at: 1s, kill: [kafka1, kafka4] }]
    table:
      - row: the brokers recover on their own
        timeline: [{ at: 19s500ms, start: [kafka1, kafka4] }]
        expect: { outcome: not_needed, reason: recovered on their own }
      - row: another broker fails
        timeline: [{ at: 20s, kill: kafka5 }]
        expect: { outcome: escalated, reason: brokers are still failing }
      - row: another becomes unreachable
        timeline: [{ at: 20s, cut: kafka5 }]
        expect: { outcome: escalated, reason: brokers are still failing }
    expect: { commands: [] }

  - case: some recover on their own, and the others are started
    cluster: *spare
    timeline: [*four, { at: 19s500ms, start: [kafka1, kafka2] }]
    expect: { outcome: succeeded, commands: [{ kafka4: start kafka }, { kafka5: start kafka }] }

  - case: a broker that an operator starts in the meantime is passed over
    cluster: *spare
    timeline: [{ at: 1s, kill: [kafka1, kafka4] }, { at: 2m, start: kafka4 }]
    expect: { outcome: succeeded, commands: [{ kafka1: start kafka }] }

  - case: the delay ends when another failure stops the writes
    cluster: *spare
    timeline: [{ at: 1s, kill: [kafka1, kafka4] }, { at: 2m, kill: [kafka5, kafka6] }]
    expect: { outcome: escalated, reason: kafka5 is down, commands: [{ kafka1: start kafka }, { kafka4: start kafka }], ends_within: 3m }

  - case: a broker that does not come back does not keep the others down
    cluster: *spare
    timeline: [{ at: 1s, kill: [kafka1, kafka4] }]
    table:
      - row: its command fails
        commands: [{ on: kafka1, do: start, fails: always }]
      - row: its command hangs
        commands: [{ on: kafka1, do: start, hangs: always }]
      - row: it crashes again
        timeline: [{ at: 50s, kill: kafka1 }]
    expect:
      outcome: escalated
      reason: kafka1 is down
      commands: [..., { kafka4: start kafka }]

  - case: no broker is started if ZooKeeper fails in the meantime
    cluster: *spare
    timeline: [{ at: 1s, kill: [kafka1, kafka4] }]
    table:
      - { row: during the wait, timeline: [{ at: 20s, kill: [zk1, zk2] }] }
      - { row: just before the start, durations: { probe: 1s }, timeline: [{ at: 42s500ms, kill: [zk1, zk2] }], expect: { path: [..., start_broker, ...] } }
    expect: { outcome: escalated, commands: [] }

  - case: the run escalates if the cluster does not recover fully
    cluster: *spare
    timeline: [{ at: 1s, kill: [kafka1, kafka4] }]
    table:
      - row: a broker that it started crashes again
        timeline: [{ at: 4m15s, kill: kafka1 }]
        expect: { path: [..., validate_cluster, escalate] }
      - row: a broker never catches up
        durations: { catch_up: 2h }
        expect: { path: [..., validate_cluster, escalate], ends_after: 30m }
      - row: the quorum is lost
        timeline: [{ at: 4m15s, kill: [zk1, zk2] }]
        expect: { reason: "'The quorum is still up' failed" }
      - row: the quorum is unknown
        timeline: [{ at: 4m15s, cut: [zk1, zk2] }]
        expect: { reason: "'The quorum is still up' has no result" }
    expect: { outcome: escalated }

  - case: an inventory without brokers
    cluster: { brokers: 0 }
    expect: { outcome: failed, path: [look], notices: [{ severity: critical, says: Failed at 'Check every broker }] }

  - case: brokers that run and never serve are escalated
    timeline: [{ at: 1s, kill: [kafka1, kafka2] }]
    durations: { start_broker: 1h }
    expect: { outcome: escalated, reason: kafka1 is starting, commands: [{ kafka1: start kafka }, { kafka2: start kafka }], ends_after: 5m }

  - case: a broker with an empty disk is not started, and the others are
    cluster: { brokers: { kafka1: { labels: { log_dirs: /var/lib/kafka } } } }
    timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }]
    table:
      - { row: it is empty, answers: [{ kafka_storage: log_dirs, has_data: false }], expect: { reason: replace_broker_disk } }
      - { row: it cannot be checked, answers: [{ kafka_storage: log_dirs, silent: true }], expect: { reason: may not have } }
    expect: { outcome: escalated, commands: [{ kafka2: start kafka }, { kafka3: start kafka }] }

  - case: brokers with shorter logs start together once the one with the longest serves
    cluster: { brokers: { kafka1: { data: short_log }, kafka2: { data: short_log }, kafka4: ~, kafka5: ~, kafka6: ~ } }
    timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }]
    expect:
      outcome: succeeded
      commands: [{ kafka3: start kafka }, { kafka1: start kafka }, { kafka2: start kafka }]
      path:
        [..., start_broker, can_the_broker_serve_yet, broker_recovers, ..., start_broker, can_the_broker_serve_yet,
         take_load, check_broker, start_broker, can_the_broker_serve_yet, broker_recovers, ...]

  - case: a lost host does not stop the start that restores the quorum
    cluster: { zookeeper: 0, brokers: 3, controllers: combined }
    timeline: [{ at: 1s, cut: kafka1 }, { at: 2s, kill: kafka2 }]
    expect: { outcome: escalated, reason: kafka1 does not answer, commands: [{ kafka2: start kafka }] }

  - case: brokers that restore writes are started without a pause
    cluster: { zookeeper: 0, controllers: 3, brokers: 3, min_insync_replicas: 2 }
    timeline: [{ at: 1s, kill: [kafka2, kafka3] }]
    expect: { outcome: succeeded, avoids: [tell_it_is_behind], ends_within: 100s }

  - case: without an approval only the crashed brokers are started, and no one is paged
    watch: { unattended_repairs: true }
    cluster: { brokers: { kafka1: { labels: { log_dirs: /data } }, kafka2: { labels: { log_dirs: /data } } } }
    timeline: [{ at: 1s, kill: [kafka1, kafka2] }]
    answers: [{ service: own, state: stopped }]
    table:
      - row: one has crashed
        answers: [{ service: own, on: kafka2, state: crashed }]
        expect: { outcome: succeeded, commands: [{ kafka2: start kafka }], notices: [{ severity: info }] }
      - row: none has
        expect: { outcome: escalated, reason: stopped on request, commands: [] }

cannot_be_walked:
  - { step: recover_brokers, on: skipped, because: it follows a probe that found a broker down }
  - { step: broker_recovers, on: refused, because: its targets are nodes that are known to have been down }
  - { step: broker_catches_up, on: refused, because: its targets are nodes that are known to have been down }
  - { step: sessions_expire, on: refused, because: its targets are nodes that are known to be down }
  - { step: settle, on: refused, because: the assessment says of every broker whether it restores writes }
  - { step: recover_brokers, on: failed, because: the failure of one broker does not end the loop }
