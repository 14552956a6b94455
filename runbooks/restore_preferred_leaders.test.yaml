# yaml-language-server: $schema=../schemas/test.schema.json
tests: restore_preferred_leaders.yaml

given:
  cluster: { brokers: 3, controllers: 3 }
  answers: [{ kafka: { displaced_leaders: 20 }, on: kafka2 }]
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: the preferred leaders are elected
    answers: [{ kafka: { displaced_leaders: 0 }, on: kafka2, from: 20s }]
    expect: { outcome: succeeded, commands: [{ kafka1: script }], notices: [{ says: "kafka2: 20" }] }

  - case: every partition has its preferred leader
    answers: [{ kafka: { displaced_leaders: 0 }, on: kafka2, from: 1s }]
    expect: { outcome: not_needed, commands: [] }

  - case: no election is held
    table:
      - { row: while a follower lags, answers: [{ kafka: { displaced_leaders: 20, under_replicated: 1 }, on: kafka2, from: 1s }] }
      - { row: during a move, answers: [{ kafka: { displaced_leaders: 20, reassigning: 1 }, on: kafka2, from: 1s }] }
      - { row: while a broker is down, timeline: [{ at: 1s, kill: kafka3 }] }
      - { row: if the quorum is lost just before, probe_results: [{ step: elect, on: [controller1, controller2], monitors: { serving: false } }] }
      - { row: without a quorum, timeline: [{ at: 1s, kill: [controller1, controller2] }] }
    expect: { outcome: escalated, commands: [] }

  - case: an election that does not work is reported
    table:
      - { row: the tool fails, commands: [{ step: elect, fails: always }] }
      - { row: the tool hangs, commands: [{ step: elect, hangs: always }] }
      - { row: the leaders do not change, expect: { path: [..., leaders_are_back, escalate] } }
    expect: { outcome: escalated }

  - case: with one more dead host, no election is held
    timeline: [{ at: 1s, cut: kafka3 }]
    expect: { outcome: escalated, commands: [], reason: kafka3 }
