# yaml-language-server: $schema=../schemas/test.schema.json
tests: clear_reassignment.yaml

given:
  cluster: { brokers: 3, controllers: 3 }
  people: { ada: { roles: sre, after: 2m } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: nothing is being moved or throttled
    expect: { outcome: not_needed, commands: [], notices: [] }

  - case: a move to a missing broker is cancelled, and then its throttle is removed
    answers:
      - { kafka: &stalled { reassigning: 1, stalled_moves: 1, stalled_partitions: [orders-3], moves: [orders-3], throttled: true } }
      - { kafka: { throttled: true }, from: 2m12s }
      - { kafka: { throttled: false }, from: 2m20s }
    expect:
      outcome: succeeded
      path: [..., allow_cancel, cancel, ..., remove_throttles, ...]
      notices: [{ says: "Cancelled moves: orders-3" }]

  - case: a move without progress is cancelled
    answers: [{ kafka: { reassigning: 1, moves: [orders-3], move_backlog: 900 } }, { kafka: { reassigning: 0 }, from: 4m12s }]
    expect: { outcome: succeeded, commands: [{ kafka1: script }] }

  - case: only the stuck move is cancelled, and the throttle stays for the others
    table:
      - row: its target is gone
        answers:
          - { kafka: { reassigning: 3, stalled_moves: 1, stalled_partitions: [pay-2], moves: [pay-0, pay-1, pay-2], throttled: true } }
          - { kafka: &others { reassigning: 2, moves: [pay-0, pay-1], throttled: true }, from: 2m12s }
      - row: it falls behind faster than the others advance
        answers:
          - { kafka: { reassigning: 3, moves: [pay-0, pay-1, pay-2], move_backlog: 300, move_backlogs: [pay-0 100, pay-1 100, pay-2 100] } }
          - { kafka: { reassigning: 3, moves: [pay-0, pay-1, pay-2], move_backlog: 999, move_backlogs: [pay-0 9, pay-1 90, pay-2 900] }, from: 1m }
          - { kafka: *others, from: 4m12s }
    expect: { outcome: succeeded, avoids: [remove_throttles], notices: [{ says: ": pay-2. The other moves continue" }] }

  - case: a new move does not make an older one look stuck
    answers:
      - { kafka: { reassigning: 1, moves: [pay-1], move_backlog: 100, move_backlogs: [pay-1 100] } }
      - { kafka: { reassigning: 2, moves: [pay-0, pay-1], move_backlog: 950, move_backlogs: [pay-0 900, pay-1 50] }, from: 1m }
    expect: { outcome: not_needed, commands: [] }

  - case: a move that makes progress is left alone
    answers:
      - { kafka: { reassigning: 1, move_backlog: 900, throttled: true } }
      - { kafka: { reassigning: 1, move_backlog: 500, throttled: true }, from: 1m }
    expect: { outcome: not_needed, commands: [], notices: [{ says: makes progress }] }

  - case: a forgotten throttle
    answers: [{ kafka: { throttled: true }, on: kafka2 }]
    table:
      - row: is removed
        answers: [{ kafka: { throttled: false }, on: kafka2, from: 15s }]
        expect: { outcome: succeeded, notices: [{ says: "Removed throttles: kafka2" }] }
      - row: the quorum is lost
        durations: { probe: 2s }
        probe_results: [{ step: remove_throttles, on: [controller1, controller2], monitors: { serving: false } }]
        expect: { outcome: escalated, commands: [] }
      - { row: stays, expect: { outcome: escalated, path: [..., throttles_are_gone, escalate] } }
      - { row: the tool fails, commands: [{ step: remove_throttles, fails: always }], expect: { outcome: escalated } }
      - { row: the tool hangs, commands: [{ step: remove_throttles, hangs: always }], expect: { outcome: escalated } }

  - case: the throttle stays while a partition is being moved
    answers: [{ kafka: *stalled }]
    table:
      - { row: after a denial, people: { ada: { answer: deny } }, expect: { commands: [] } }
      - { row: without an answer, people: { ada: { answer: never } }, expect: { commands: [] } }
      - { row: without a quorum, timeline: [{ at: 1s, kill: [controller1, controller2] }], expect: { commands: [] } }
      - { row: if the quorum is lost, timeline: [{ at: 1m, kill: [controller1, controller2] }], expect: { commands: [] } }
      - { row: the tool fails, commands: [{ step: cancel, fails: always }] }
      - { row: the tool hangs, commands: [{ step: cancel, hangs: always }] }
      - { row: the move does not end, expect: { path: [..., moves_end, escalate] } }
      - { row: another move has begun, answers: [{ kafka: { reassigning: 1, moves: [logs-0], throttled: true }, from: 1m }] }
    expect: { outcome: escalated, avoids: [remove_throttles] }

  - case: with one more dead host, the move is cancelled through another broker
    timeline: [{ at: 1s, cut: kafka1 }]
    answers: [{ kafka: *stalled }, { kafka: { reassigning: 0 }, from: 2m30s }]
    expect: { outcome: succeeded, commands: [{ kafka2: script }], reason: Also check kafka1 }

cannot_be_walked:
  - { step: check, on: refused, because: &live the run has checked that a broker is up }
  - { step: check_progress, on: refused, because: *live }
  - { step: moves_end, on: refused, because: *live }
  - { step: find_topics, on: refused, because: it runs only if a live broker is throttled }
