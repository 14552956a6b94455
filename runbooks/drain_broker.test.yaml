# yaml-language-server: $schema=../schemas/test.schema.json
tests: drain_broker.yaml

given:
  cluster: { brokers: 4, controllers: 3 }
  parameters: { node: kafka4, copy_time: 10m }
  answers:
    - kafka: { hosted_replicas: 2, drain_partitions: 2, drain_plan: &plan '{"version":1}' }
      on: kafka4
    - { kafka: { hosted_replicas: 2, reassigning: 2, throttled: true }, on: kafka4, from: 2m11s }
  people: { ada: { roles: sre, after: 2m } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: the replicas are moved, and the throttle is removed afterwards
    answers: [{ kafka: { hosted_replicas: 0 }, on: kafka4, from: 5m }]
    expect:
      outcome: succeeded
      path: [..., allow_moves, ..., move, moves_end, remove_throttle, ...]
      ends_after: 4m
      notices: [{ says: has no replicas }]

  - case: the broker is empty
    answers: [{ kafka: { hosted_replicas: 0 }, on: kafka4, from: 1s }]
    expect: { outcome: not_needed, commands: [] }

  - case: nothing is moved
    table:
      - { row: while a broker is down, timeline: [{ at: 1s, kill: kafka1 }] }
      - { row: under a throttle, answers: [{ kafka: { throttled: true }, on: kafka1 }] }
      - { row: for an unknown broker, parameters: { node: kafka9 } }
      - row: if a partition would lose a rack
        answers: [{ kafka: { hosted_replicas: 2, drain_obstacles: ["orders-3: no other broker in its rack"] }, on: kafka4, from: 1s }]
        expect: { reason: no other broker in its rack }
      - { row: if the quorum is lost, probe_results: [{ step: move, on: [controller1, controller2], monitors: { serving: false } }] }
      - { row: after a denial, people: { ada: { answer: deny } } }
      - { row: without an answer, people: { ada: { answer: never } } }
      - { row: if the plan has changed, answers: [{ kafka: { hosted_replicas: 3, drain_plan: other }, on: kafka4, from: 1m }] }
    expect: { outcome: escalated, commands: [] }

  - case: the throttle stays while the moves have not ended
    table:
      - { row: they take too long, expect: { reason: the throttle is still set } }
      - { row: the tool fails, commands: [{ step: move, fails: always }] }
      - { row: the tool hangs, commands: [{ step: move, hangs: always }] }
    expect: { outcome: escalated, avoids: [remove_throttle] }

  - case: what remains after the moves is reported
    answers: [{ kafka: { hosted_replicas: 0 }, on: kafka4, from: 5m }]
    table:
      - { row: replicas, answers: [{ kafka: { hosted_replicas: 1 }, on: kafka4, from: 5m1s }], expect: { reason: still has 1 replicas } }
      - { row: the quorum is lost, probe_results: [{ step: remove_throttle, on: [controller1, controller2], monitors: { serving: false } }] }
      - { row: a throttle, answers: [{ kafka: { throttled: true }, on: kafka1, from: 3m }] }
      - { row: the tool fails, commands: [{ step: remove_throttle, fails: always }] }
      - { row: the tool hangs, commands: [{ step: remove_throttle, hangs: always }] }
    expect: { outcome: escalated }
