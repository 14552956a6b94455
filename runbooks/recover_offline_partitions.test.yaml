# yaml-language-server: $schema=../schemas/test.schema.json
tests: recover_offline_partitions.yaml

given:
  cluster: { brokers: 3, controllers: 3 }
  answers:
    - kafka: { offline: 1, offline_partitions: [orders-3], election_plan: &plan '{"partitions":[{"topic":"orders","partition":3}]}', election_losses: &loss ["orders-3: broker 2 ends at offset 1200"] }
  people: { ada: { roles: sre, after: 2m }, lin: { roles: kafka_owner, after: 3m } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: two approvers see the loss, and the election is held
    answers: [{ kafka: { offline: 0 }, from: 3m15s }]
    expect:
      outcome: succeeded
      path: [..., accept_loss, assess_again, ..., elect, ...]
      notices: [{ severity: warning, says: broker 2 ends at offset 1200 }]

  - case: no election is needed
    table:
      - { row: no partition is offline, answers: [{ kafka: { offline: 0 }, from: 1s }] }
      - { row: they return during the approval, answers: [{ kafka: { offline: 0 }, from: 1m }] }
    expect: { outcome: not_needed, commands: [] }

  - case: no election is held
    table:
      - { row: with one approval, people: { lin: { answer: never } } }
      - { row: after a denial, people: { lin: { answer: deny } } }
      - row: if the loss has changed
        answers: [{ kafka: { offline: 1, offline_partitions: [orders-3], election_plan: *plan, election_losses: ["orders-3: broker 3 ends at offset 90"] }, from: 1m }]
        expect: { reason: changed during the approval }
      - row: without a live replica
        answers: [{ kafka: { offline: 1, offline_partitions: [orders-3], unrecoverable_partitions: [logs-0] }, from: 1s }]
        expect: { reason: no live broker has a replica of }
      - { row: without a quorum, timeline: [{ at: 1s, kill: [controller1, controller2] }] }
      - { row: if the quorum is lost during the approval, timeline: [{ at: 1m, kill: [controller1, controller2] }] }
      - { row: without a broker, timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }] }
    expect: { outcome: escalated, commands: [] }

  - case: partitions that stay offline are reported
    table:
      - { row: the tool fails, commands: [{ step: elect, fails: always }] }
      - { row: the tool hangs, commands: [{ step: elect, hangs: always }] }
      - { row: no leader appears, expect: { path: [..., have_leaders, escalate] } }
      - row: one has no live replica
        answers:
          - { kafka: { offline: 2, offline_partitions: [logs-0, orders-3], election_plan: *plan, election_losses: *loss }, from: 1s }
          - { kafka: { offline: 1, offline_partitions: [logs-0] }, from: 3m15s }
        expect: { reason: "still offline: [logs-0]" }
    expect: { outcome: escalated }

  - case: the broker with the last copy returns, and no election is held
    answers:
      - kafka: &last_copy
          offline: 1
          offline_partitions: [orders-3]
          election_plan: *plan
          election_losses: *loss
          last_copies: ["orders-3: the last in-sync copy is on broker 3"]
          last_copy_brokers: [kafka3]
        from: 1s
      - { kafka: { offline: 0 }, from: 2m30s }
    table:
      - { row: it is down, timeline: [{ at: 1s, kill: kafka3 }], expect: { commands: [{ kafka3: start kafka }] } }
      - { row: its directory is offline, timeline: [{ at: 1s, fail_directory: kafka3 }], expect: { commands: [{ kafka3: restart kafka }] } }
      - { row: an operator has started it, timeline: [{ at: 1s, kill: kafka3 }, { at: 1m, start: kafka3 }], expect: { commands: [] } }
    expect: { outcome: succeeded, avoids: [accept_loss], notices: [{ says: held no unclean election }] }

  - case: the election is proposed if the last copy cannot return
    answers: [{ kafka: *last_copy, from: 1s }]
    people: { lin: { answer: never } }
    table:
      - { row: its disk is empty, timeline: [{ at: 1s, wipe: kafka3 }], expect: { commands: [] } }
      - { row: its host is lost, timeline: [{ at: 1s, cut: kafka3 }], expect: { commands: [] } }
      - { row: it is given up, parameters: { give_up: [kafka3] }, timeline: [{ at: 1s, kill: kafka3 }], expect: { commands: [] } }
      - { row: the restart does not help, timeline: [{ at: 1s, fail_directory: kafka3 }], expect: { commands: [{ kafka3: restart kafka }] } }
    expect: { path: [..., accept_loss, escalate] }

  - case: no election is proposed while a broker that is down may return
    answers: [{ kafka: *last_copy, from: 1s }]
    timeline: [{ at: 1s, kill: kafka3 }]
    table:
      - { row: the start is denied, people: { ada: { answer: deny } }, expect: { commands: [], reason: give_up } }
      - { row: no approver answers, people: { ada: { answer: never }, lin: { answer: never } }, expect: { commands: [] } }
      - { row: its disk is emptied during the approval, timeline: [{ at: 1m, wipe: kafka3 }], expect: { commands: [] } }
      - { row: its host is lost during the approval, timeline: [{ at: 1m, cut: kafka3 }], expect: { commands: [] } }
      - { row: the quorum is lost, timeline: [{ at: 1m, kill: [controller1, controller2] }], expect: { commands: [] } }
      - row: its quorum would erase its records
        answers: [{ kafka: { needs_backup: true }, on: kafka3, while: [down], from: 2s }]
        expect: { commands: [], reason: which backs it up first }
      - { row: the start fails, commands: [{ step: start_brokers, fails: always }] }
      - { row: the start hangs, commands: [{ step: start_brokers, hangs: always }] }
      - row: another broker fails
        answers: [{ kafka: { offline: 1, offline_partitions: [logs-0], election_losses: *loss, last_copy_brokers: [kafka2] }, from: 1m }]
        expect: { reason: another broker has failed }
    expect: { outcome: escalated, avoids: [accept_loss] }

  - case: no election is proposed while an offline directory may return
    answers: [{ kafka: *last_copy, from: 1s }]
    timeline: [{ at: 1s, fail_directory: kafka3 }]
    table:
      - { row: the broker hangs, timeline: [{ at: 1m, hang: kafka3 }], expect: { commands: [] } }
      - { row: the quorum is lost, timeline: [{ at: 1m, kill: [controller1, controller2] }], expect: { commands: [] } }
      - { row: the restart fails, commands: [{ step: restart_brokers, fails: always }] }
      - { row: the restart hangs, commands: [{ step: restart_brokers, hangs: always }] }
    expect: { outcome: escalated, avoids: [accept_loss], reason: the last in-sync copy is on broker 3 }

  - case: with one more dead host, the broker with the last copy is started
    timeline: [{ at: 1s, kill: kafka3 }, { at: 1s, cut: kafka1 }]
    answers: [{ kafka: *last_copy, from: 1s }, { kafka: { offline: 0 }, from: 3m }]
    expect: { outcome: succeeded, commands: [{ kafka3: start kafka }], reason: Also check kafka1 }
