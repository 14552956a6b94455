# yaml-language-server: $schema=../schemas/test.schema.json
tests: zookeeper_member_lost.yaml

given:
  cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} } }
  parameters: { member: zk3 }
  people:
    ada: { roles: sre, after: 1m }
    bo: { roles: sre, after: 4m }
    cy: { roles: developer, after: 1s }
  durations: { start_member: 3s, stop_member: 1s, election: 500ms, command: 20s, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: a serving member is not touched
    expect: { outcome: not_needed, path: [..., look, ...], reason: the member is serving, commands: [], notices: [] }

  - case: the name is not a member
    parameters: { member: zk9 }
    expect:
      outcome: failed
      path: [..., look, ...]
      commands: []
      notices: [{ severity: warning, says: zk9 is not a member }, ...]

  - case: a member with an empty disk is started and resynchronizes
    timeline: [{ at: 1s, wipe: zk3 }]
    expect:
      outcome: succeeded
      path: [..., look, ..., start_member, it_has_everything, ...]
      commands: [{ zk3: start zookeeper }]
      notices: [{ severity: info, says: zk3 of practice is serving again }]
      ends_within: 1m

  - case: damaged data is moved aside after two approvals
    timeline: [{ at: 1s, kill: zk3 }]
    expect:
      outcome: succeeded
      path: [..., look, ..., allow_rebuild, look_again, ..., still_so, note_the_directory_of_its_logs, stop_member, move_data_aside, start_member, it_has_everything, ...]
      commands: [{ zk3: stop zookeeper }, { zk3: script }, { zk3: start zookeeper }]
      ends_after: 4m

  - case: nothing is moved without two approvals
    timeline: [{ at: 1s, kill: zk3 }]
    table:
      - row: the second approver denies
        people: { bo: { answer: deny } }
        expect: { reason: denied by bo }
      - row: the second approver does not answer
        people: { bo: { answer: never } }
        expect: { reason: 1 of 2 approvals when the time was up, ends_after: 30m }
    expect:
      outcome: escalated
      path: [..., look, ..., allow_rebuild, escalate]
      commands: []

  - case: the other members must be repaired first
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    expect:
      outcome: escalated
      commands: []
      notices: [{ says: Run zookeeper_quorum_loss first }]

  - case: a possible last copy is not touched
    cluster: { zookeeper: { zk3: { state: down, epoch: 9 } } }
    expect:
      outcome: escalated
      commands: []
      notices: [{ severity: critical, says: this may be the last copy }]

  - case: an unreachable member is not touched
    timeline: [{ at: 1s, cut: zk3 }]
    expect:
      outcome: escalated
      reason: the state of some members is unknown
      commands: []

  - case: the checks are repeated after the approval
    timeline: [{ at: 1s, kill: zk3 }]
    table:
      - row: it recovered on its own
        timeline: [{ at: 2m, start: zk3 }]
        expect: { outcome: not_needed, path: [..., look_again, ...], reason: recovered on its own }
      - row: another member failed
        timeline: [{ at: 2m, kill: zk2 }]
        expect: { outcome: escalated, path: [..., look_again, ..., still_so, escalate] }
      - row: it becomes unreachable
        timeline: [{ at: 2m, cut: zk3 }]
        expect: { outcome: escalated, path: [..., look_again, ...], reason: the state of some members is unknown }
    expect: { commands: [] }

  - case: a command that fails or hangs escalates
    timeline: [{ at: 1s, kill: zk3 }]
    table:
      - row: stopping fails
        commands: [{ on: zk3, step: stop_member, fails: always }]
        expect: { path: [..., stop_member, escalate] }
      - row: stopping hangs
        commands: [{ on: zk3, step: stop_member, hangs: always }]
        expect: { path: [..., stop_member, escalate] }
      - row: moving fails
        commands: [{ on: zk3, step: move_data_aside, fails: always, says: read-only file system }]
        expect: { path: [..., move_data_aside, escalate], reason: read-only file system }
      - row: moving hangs
        commands: [{ on: zk3, step: move_data_aside, hangs: always }]
        expect: { path: [..., move_data_aside, escalate] }
      - row: starting fails
        commands: [{ on: zk3, step: start_member, fails: always }]
        expect: { path: [..., start_member, escalate] }
      - row: starting hangs
        commands: [{ on: zk3, step: start_member, hangs: always }]
        expect: { path: [..., start_member, escalate] }
    expect:
      outcome: escalated
      notices: [{ severity: critical, says: Stopped at }]

  - case: the data is not moved if another member fails
    timeline: [{ at: 1s, kill: zk3 }, { at: 4m20s, kill: zk2 }]
    expect:
      outcome: escalated
      path: [..., stop_member, move_data_aside, escalate]
      commands: [{ zk3: stop zookeeper }]

  - case: no empty member is started if another member fails
    timeline: [{ at: 1s, kill: zk3 }, { at: 4m40s, kill: zk2 }]
    expect:
      outcome: escalated
      path: [..., move_data_aside, start_member, escalate]
      commands: [{ zk3: stop zookeeper }, { zk3: script }]

  - case: a member that does not resynchronize in time is reported
    timeline: [{ at: 1s, wipe: zk3 }, { at: 34s, kill: zk2 }]
    expect:
      outcome: escalated
      path: [..., start_member, it_has_everything, ...]
      reason: all members serving cluster id
      ends_after: 30m

  - case: an inventory without an ensemble
    cluster: { zookeeper: 0, brokers: 1 }
    expect: { outcome: failed, path: [..., look] }

  - case: with one more dead host, no empty member is started
    cluster: { zookeeper: { zk4: {}, zk5: {} } }
    timeline: [{ at: 1s, wipe: zk3 }, { at: 1s, cut: zk2 }]
    expect: { outcome: escalated, commands: [], reason: zk2 }

cannot_be_walked:
  - { step: stop_member, on: refused, because: still_so has just confirmed that the others are serving }
