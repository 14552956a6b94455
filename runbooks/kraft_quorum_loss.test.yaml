# yaml-language-server: $schema=../schemas/test.schema.json
tests: kraft_quorum_loss.yaml

given:
  cluster:
    brokers: { kafka1: {}, kafka2: {}, kafka3: {} }
    nodes:
      controller1: { roles: kraft_controller, service: kafka_controller }
      controller2: { roles: kraft_controller, service: kafka_controller }
      controller3: { roles: kraft_controller, service: kafka_controller }
  timeline: [{ at: 20s, kill: controller1 }, { at: 21s, kill: controller2 }]
  answers:
    - { kraft_log: metadata_dir, last_epoch: 7, last_offset: 41850 }
    - { kraft_log: metadata_dir, on: controller1, last_epoch: 6, last_offset: 41290 }
    - { ssh: try-backup }
  people: { ada: { roles: sre, after: 2m } }
  durations: { start_broker: 20s, catch_up: 20s, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 30s }

cases:
  # ── Detecting the loss ──
  - case: the trigger fires after a minute without a majority
    start: on_trigger
    expect: { outcome: succeeded, path: [look, is_it_lost, look_at_disks, ...] }

  - case: the controllers have a leader
    timeline: [{ at: 5s, start: controller1 }]
    table:
      - row: all are up
        timeline: [{ at: 25s, start: [controller1, controller2] }]
      - row: one is down
        timeline: [{ at: 25s, start: controller1 }]
    expect: { outcome: not_needed, path: [look, is_it_lost, ...], reason: the controllers have a leader, commands: [], notices: [] }

  - case: no action is taken on an unknown state
    timeline: [{ at: 25s, start: [controller1, controller2] }]
    table:
      - row: a majority cannot be reached
        timeline: [{ at: 29s, cut: [controller1, controller2] }]
      - row: all of them cannot be reached
        timeline: [{ at: 29s, cut: [controller1, controller2, controller3] }]
    expect:
      outcome: escalated
      path: [look, is_it_lost, ...]
      commands: []
      notices: [{ to: oncall, severity: critical, says: the state of some controllers is unknown }]

  - case: a dead host is named, and does not stop the start that restores the quorum
    timeline: [{ at: 22s, cut: controller2 }]
    expect:
      outcome: succeeded
      commands: [{ controller3: script }, { controller1: script }, { controller1: start kafka_controller }]
      notices: [{ says: controller2 does not answer }]

  - case: beside a dead host, two readings must find the logs of a majority
    timeline: [{ at: 22s, cut: controller2 }]
    table:
      - row: the first does not
        answers: [{ kraft_log: metadata_dir, on: controller1, from: 1s, data: lost }]
        expect: { reason: controller2 does not answer }
      - row: the second does not
        answers: [{ kraft_log: metadata_dir, on: controller1, from: 2m, data: lost }]
        expect: { path: [..., look_at_disks_again, ...] }
    expect: { outcome: escalated, commands: [] }

  - case: no start helps while a majority hangs
    timeline: [{ at: 22s, start: [controller1, controller2] }, { at: 29s, hang: [controller1, controller2] }]
    expect: { outcome: escalated, reason: controller1 does not answer, commands: [] }

  - case: controllers that all run without a leader are not touched
    timeline: [{ at: 22s, start: [controller1, controller2] }, { at: 28s, isolate: [controller1, controller2, controller3] }]
    expect:
      outcome: escalated
      path: [look, is_it_lost, ...]
      commands: []
      notices: [{ severity: critical, says: Check the network }]

  - case: a copy that fails once is tried again
    commands: [{ on: controller3, step: copy_logs, fails: 1 }]
    expect: { outcome: succeeded }

  - case: an inventory without controllers
    cluster: { nodes: { controller1: { roles: mirror }, controller2: { roles: mirror }, controller3: { roles: mirror } } }
    expect: { outcome: failed, path: [look], commands: [] }

  # ── The disks ──
  - case: the down controllers are started, newest log first
    seeds: 4
    durations: { command: { min: 200ms, max: 5s } }
    expect:
      outcome: succeeded
      path: [look, is_it_lost, look_at_disks, ..., may_i_start, look_again, ..., copy_logs, start_controllers, start_controller, it_answers, start_controller, it_answers, they_have_a_leader, ..., it_holds, look_at_brokers, ...]
      commands:
        - controller2: script
        - controller3: script
        - controller1: script
        - controller2: start kafka_controller
        - controller1: start kafka_controller
      notices: [{ to: oncall, severity: info, says: have a leader again }]

  - case: a majority has lost its log, and nothing is started or formatted
    answers: [{ kraft_log: metadata_dir, on: [controller1, controller2], from: 1s, data: lost }]
    expect:
      outcome: escalated
      path: [..., look_at_disks, ...]
      commands: []
      notices: [{ severity: critical, says: Do not restart brokers or format disks }]

  - case: the state of the disks is unknown
    table:
      - row: two give no clear result
        probe_results: [{ step: look_at_disks, on: [controller1, controller2], result: { answered: true, problem: corrupt } }]
      - row: two do not respond
        answers: [{ kraft_log: metadata_dir, on: [controller1, controller2], from: 1s, silent: true }]
    expect: { outcome: escalated, path: [..., look_at_disks, ...], reason: the state of some controllers is unknown, commands: [] }

  - case: a copy ranks by its last record
    answers: [{ kraft_log: metadata_dir, on: controller1, from: 1s, last_epoch: 7, last_offset: 41851 }]
    expect: { outcome: succeeded, commands: [..., { controller1: start kafka_controller }, { controller2: start kafka_controller }] }

  - case: nothing is asked if the backup would fail
    answers: [{ ssh: try-backup, on: controller2, from: 1s, exit_status: 1, stdout: kafka cannot write to /var/backups }]
    expect: { outcome: escalated, reason: "controller2: kafka cannot write to /var/backups", avoids: [may_i_start], commands: [] }

  # ── The approval ──
  - case: without an approval nothing is started
    table:
      - row: denied
        people: { ada: { answer: deny } }
      - row: nobody answers
        people: { ada: { answer: never } }
        expect: { ends_after: 15m }
    expect: { outcome: escalated, path: [..., may_i_start, ...], reason: Do not restart any broker of, commands: [] }

  - case: the checks are repeated after the approval
    table:
      - row: they came back
        timeline: [{ at: 1m, start: controller1 }]
        expect:
          outcome: not_needed
          path: [..., look_again, ...]
          notices: [{ severity: warning, says: No action taken }]
      - row: one becomes unreachable
        timeline: [{ at: 1m, cut: controller1 }]
        expect: { outcome: escalated, path: [..., look_again, ...], reason: controller1 does not answer }
      - row: one came back, and the majority is still down
        timeline: [{ at: 25s, kill: controller3 }, { at: 1m, start: controller1 }]
        expect: { outcome: escalated, path: [..., look_again, ...], reason: Check the network between them }
    expect: { commands: [] }

  # ── Failing commands ──
  - case: a command that fails or hangs escalates
    table:
      - row: the backup fails
        commands: [{ on: controller2, step: copy_logs, fails: always }]
        expect: { path: [..., copy_logs, ...] }
      - row: the backup hangs
        commands: [{ on: controller2, step: copy_logs, hangs: always }]
        expect: { path: [..., copy_logs, ...] }
      - row: a start fails
        commands: [{ on: controller2, do: start, fails: always }]
        expect: { path: [..., start_controllers, start_controller, ...] }
      - row: a start hangs
        commands: [{ on: controller2, do: start, hangs: always }]
        expect: { path: [..., start_controllers, start_controller, ...] }
      - row: a started controller does not respond
        timeline: [{ at: 2m33s, kill: controller2 }]
        expect: { path: [..., start_controllers, start_controller, it_answers, ...] }
    expect:
      outcome: escalated
      notices: [..., { to: oncall, severity: critical, says: Do not restart any broker }]

  - case: a controller that does not start keeps the others down only if one may be empty
    commands: [{ on: controller2, do: start, fails: always }]
    table:
      - row: all have their log
        expect: { commands: [..., { controller1: start kafka_controller }] }
      - row: the running one has none
        answers: [{ kraft_log: metadata_dir, on: controller3, from: 1s, data: lost }]
        expect: { commands: [..., { controller2: start kafka_controller }] }
    expect: { outcome: escalated, reason: controller2 }

  - case: success is not reported without a stable leader
    table:
      - row: no leader is elected
        timeline: [{ at: 2m45s, kill: [controller2, controller3] }]
        expect: { path: [..., they_have_a_leader, ...], reason: Do not restart any broker of }
      - row: the leader is lost again
        timeline: [{ at: 4m, kill: [controller2, controller3] }]
        expect: { path: [..., they_have_a_leader, ..., it_holds, ...], reason: Do not restart any broker of }
    expect: { outcome: escalated }

  - case: failed brokers are reported but not touched
    table:
      - row: one is down
        timeline: [{ at: 1m, kill: kafka2 }]
      - row: there is none
        cluster: { brokers: 0 }
    expect: { outcome: succeeded, path: [..., look_at_brokers, ...] }

  - case: the question is passed over only for controllers that have crashed
    watch: { unattended_repairs: true }
    cluster:
      nodes:
        controller1: { roles: kraft_controller, labels: { metadata_dir: /data } }
        controller2: { roles: kraft_controller, labels: { metadata_dir: /data } }
    answers: [{ kafka_storage: log_dirs, has_data: true }, { service: own, state: crashed }]
    table:
      - row: both have
        expect: { outcome: succeeded, notices: [{ severity: info }] }
      - row: one has a later epoch but a shorter log
        answers: [{ kraft_log: metadata_dir, on: controller2, from: 1s, last_epoch: 9, last_offset: 12 }]
        people: { ada: { answer: deny } }
        expect: { outcome: escalated, reason: denied by ada, commands: [] }
      - row: one was stopped
        answers: [{ service: own, on: controller2, state: stopped }]
        people: { ada: { answer: deny } }
        expect: { outcome: escalated, commands: [] }

cannot_be_walked:
  - { step: may_i_start, on: refused, because: the assessment always has a repair and an objection }
  - { step: start_controllers, on: skipped, because: a majority with logs and a majority that is down always overlap }
  - { step: look_at_brokers, on: refused, because: the controllers are always among its targets }
