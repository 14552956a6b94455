# yaml-language-server: $schema=../schemas/test.schema.json
tests: replace_broker_disk.yaml

given:
  cluster: { brokers: 3, controllers: 3 }
  parameters: { node: kafka3, catch_up: 10m }
  timeline: [{ at: 1s, wipe: kafka3 }]
  people: { ada: { roles: sre, after: 2m }, lin: { roles: kafka_owner, after: 3m } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 30s }

cases:
  - case: the broker is formatted and started
    expect:
      outcome: succeeded
      commands: [{ kafka3: script }, { kafka3: start kafka }]
      notices: [{ says: all of its replicas in sync }]

  - case: in ZooKeeper mode nothing is formatted
    cluster: { zookeeper: 3, controllers: 0 }
    expect: { outcome: succeeded, commands: [{ kafka3: start kafka }] }

  - case: a combined node
    cluster: { controllers: combined }
    table:
      - { row: of a static quorum keeps its vote, expect: &started { outcome: succeeded, commands: [{ kafka3: script }, { kafka3: start kafka }] } }
      - { row: that still has its metadata directory keeps its vote, answers: [{ kafka: { dynamic_quorum: true, quorum_role: voter } }], expect: *started }
      - row: with a new metadata directory gets its vote back
        answers: [&replaced { kafka: { dynamic_quorum: true, stale_directory: old } }, { kafka: { quorum_role: voter }, from: 5m }]
        expect: { outcome: succeeded, path: [..., start_broker, ..., replace_voter, catches_up, ...] }
      - row: that does not follow the leader is not added
        answers: [{ kafka: { dynamic_quorum: true, quorum_role: none } }]
        expect: { outcome: escalated, commands: [{ kafka3: script }, { kafka3: start kafka }] }
      - { row: that stays an observer is reported, answers: [*replaced], expect: &no_vote { outcome: escalated, reason: may have no vote } }
      - row: is not formatted without a quorum
        cluster: { brokers: 5 }
        timeline: [{ at: 1m, kill: [kafka2, kafka4] }]
        expect: { outcome: escalated, commands: [] }
      - { row: that cannot be added is reported, answers: [*replaced], commands: [{ step: replace_voter, fails: always }], expect: *no_vote }

  - case: the broker is running
    parameters: { node: kafka1 }
    expect: { outcome: not_needed, commands: [] }

  - case: a partition with no other copy needs two more approvals
    answers: [{ kafka: { offline: 1, unrecoverable_partitions: [logs-0] } }, { kafka: { offline: 0 }, from: 6m }]
    table:
      - { row: granted, expect: { outcome: succeeded, path: [..., accept_loss, allow_start, ...] } }
      - { row: denied, people: { lin: { answer: deny } }, expect: { outcome: escalated, commands: [] } }
      - { row: only one, people: { lin: { answer: never } }, expect: { outcome: escalated, commands: [] } }

  - case: the broker is not started
    table:
      - row: while it could erase the last copy of a partition
        answers: [{ kafka: { offline: 1, offline_partitions: [orders-3], election_losses: ["orders-3: broker 2 has a copy"] } }]
        expect: { reason: Run recover_offline_partitions first }
      - { row: if a partition goes offline during the approval, answers: [{ kafka: { offline: 1 }, from: 1m }] }
      - { row: if it has its data, answers: [{ kafka_storage: log_dirs, has_data: true }], expect: { reason: restart_service } }
      - { row: if its disk cannot be checked, answers: [{ kafka_storage: log_dirs, silent: true }], expect: { reason: timed out } }
      - { row: if it is unknown, parameters: { node: kafka9 } }
      - { row: while another broker is down, timeline: [{ at: 2s, kill: kafka1 }] }
      - { row: while it is still listed, answers: [{ kafka: { registered: true }, on: kafka3 }] }
      - { row: after a denial, people: { ada: { answer: deny } } }
      - { row: without an answer, people: { ada: { answer: never } } }
    expect: { outcome: escalated, commands: [] }

  - case: a failure is reported
    table:
      - { row: the format fails, commands: [{ step: format, fails: always }], expect: { commands: [{ kafka3: script }] } }
      - { row: the format hangs, commands: [{ step: format, hangs: always }], expect: { commands: [{ kafka3: script }] } }
      - { row: the quorum is lost, timeline: [{ at: 1m, kill: [controller1, controller2] }], expect: { commands: [{ kafka3: script }] } }
      - { row: the start hangs, commands: [{ step: start_broker, hangs: always }] }
      - { row: it exits at start, timeline: [{ at: 2m42s, kill: kafka3 }], expect: { path: [..., start_broker, escalate], ends_within: 3m } }
      - { row: it exits later, timeline: [{ at: 3m10s, kill: kafka3 }], expect: { path: [..., catches_up, escalate], ends_within: 4m } }
      - { row: it does not catch up, answers: [{ kafka: { lagging_replicas: 3 }, on: kafka3 }] }
    expect: { outcome: escalated }

  - case: with one more dead host, the empty broker is not started, because that host may have a last copy
    timeline: [{ at: 1s, cut: kafka1 }]
    expect: { outcome: escalated, commands: [], reason: kafka1 }

cannot_be_walked:
  - { step: assess, on: refused, because: &others the run has checked that there is another broker }
  - { step: assess_again, on: refused, because: *others }
  - { step: replace_voter, on: refused, because: the wait before it ends only with a known quorum_role }
