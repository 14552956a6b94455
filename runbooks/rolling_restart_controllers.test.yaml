# yaml-language-server: $schema=../schemas/test.schema.json
tests: rolling_restart_controllers.yaml

given:
  cluster: { brokers: 3, controllers: 3 }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: every controller is restarted, the leader last
    expect:
      outcome: succeeded
      commands: [{ controller2: restart kafka_controller }, { controller3: restart kafka_controller }, { controller1: restart kafka_controller }]
      notices: [{ says: the leader last }, { says: All 3 controllers }]

  - case: nothing is restarted
    table:
      - { row: in ZooKeeper mode, cluster: { zookeeper: 3, controllers: 0 }, expect: { reason: it has none } }
      - { row: in combined mode, cluster: { controllers: combined }, expect: { reason: some are brokers too } }
      - { row: with one controller, cluster: { controllers: 1 }, expect: { path: [..., check, escalate] } }
      - { row: while one is down, timeline: [{ at: 1s, kill: controller2 }], expect: { reason: some may not be serving } }
      - { row: while one is unreachable, timeline: [{ at: 1s, cut: controller2 }], expect: { reason: some may not be serving } }
    expect: { outcome: escalated, commands: [] }

  - case: the run stops at the first controller that does not come back
    table:
      - { row: its command fails, commands: [{ on: controller2, do: restart, fails: always }] }
      - { row: its command hangs, commands: [{ on: controller2, do: restart, hangs: always }] }
      - { row: it does not follow the leader, timeline: [{ at: 11s, isolate: controller2 }], expect: { path: [..., all_follow, escalate] } }
      - { row: another one fails, timeline: [{ at: 40s, kill: controller3 }] }
    expect: { outcome: escalated, commands: [{ controller2: restart kafka_controller }] }

  - case: a controller that fails after the last restart is reported
    timeline: [{ at: 1m35s, kill: controller2 }]
    expect: { outcome: escalated, path: [..., still_serving, escalate] }

cannot_be_walked:
  - { step: roll, on: [skipped, refused], because: the run has found every controller and the leader }
