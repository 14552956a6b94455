# yaml-language-server: $schema=../schemas/test.schema.json
tests: abort_hanging_transaction.yaml

given:
  cluster: { brokers: 3, controllers: 3 }
  answers: [{ kafka: { hanging_transactions: [orders 3 1200] }, on: kafka2 }]
  people: { ada: { roles: sre, after: 2m } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: a hanging transaction is aborted after an approval
    answers: [{ kafka: &none { offline: 0 }, on: kafka2, from: 2m15s }]
    expect: { outcome: succeeded, commands: [{ kafka1: script }], notices: [..., { says: orders 3 1200 }] }

  - case: nothing is aborted
    table:
      - { row: if none hangs, answers: [{ kafka: *none, on: kafka2, from: 1s }] }
      - { row: if it ends during the approval, answers: [{ kafka: *none, on: kafka2, from: 1m }] }
      - { row: that the approver has not seen, answers: [{ kafka: { hanging_transactions: [orders 3 1900] }, on: kafka2, from: 1m }] }
    expect: { outcome: not_needed, commands: [] }

  - case: the run stops before the abort
    table:
      - { row: after a denial, people: { ada: { answer: deny } } }
      - { row: without an answer, people: { ada: { answer: never } } }
      - { row: if a broker is unreachable, timeline: [{ at: 1s, cut: kafka2 }] }
      - { row: if all brokers are, timeline: [{ at: 1s, cut: [kafka1, kafka2, kafka3] }] }
      - { row: if the quorum is lost, timeline: [{ at: 1m, kill: [controller1, controller2] }] }
    expect: { outcome: escalated, commands: [] }

  - case: an abort that does not work is reported
    table:
      - { row: the tool fails, commands: [{ step: abort, fails: always }] }
      - { row: the tool hangs, commands: [{ step: abort, hangs: always }] }
      - { row: the transaction stays open, expect: { path: [..., they_are_closed, escalate] } }
    expect: { outcome: escalated }

  - case: with one more dead host, the transaction is aborted through another broker
    timeline: [{ at: 1s, cut: kafka1 }]
    answers: [{ kafka: *none, on: kafka2, from: 2m30s }]
    expect: { outcome: succeeded, commands: [{ kafka2: script }], reason: Also check kafka1 }
