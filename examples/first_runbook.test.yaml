# yaml-language-server: $schema=../schemas/test.schema.json
# The tests of first_runbook.yaml: selfheal test examples/first_runbook.test.yaml
tests: first_runbook.yaml

# Defaults for every case. A case overrides what differs.
given:
  cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} } }
  start: { at: 10s }
  people: { ada: { roles: sre, after: 2m } }

cases:
  - case: all members are healthy
    expect:
      outcome: not_needed
      avoids: [may_i]
      commands: []
      notices: []

  - case: a member that is down is started after an approval
    timeline: [{ at: 1s, kill: zk3 }]
    expect:
      outcome: succeeded
      path: [look, ..., may_i, start_each, start, serves, ...]
      commands: [{ zk3: start zookeeper }]
      notices: [{ to: oncall, says: are serving again }]
      ends_after: 2m
      ends_within: 3m

  - case: members that are down are started one after the other
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    expect:
      outcome: succeeded
      path: [..., "start_each[0]/start", "start_each[0]/serves", "start_each[1]/start", ...]
      commands: [{ zk2: start zookeeper }, { zk3: start zookeeper }]

  - case: nothing is done without an approval
    timeline: [{ at: 1s, kill: zk3 }]
    table:
      - row: denied
        people: { ada: { answer: deny } }
        expect: { reason: denied by ada, ends_within: 3m }
      - row: nobody answers
        people: { ada: { answer: never } }
        expect: { reason: 0 of 1 approvals, ends_after: 15m }
    expect:
      outcome: escalated
      path: [..., may_i, ...]
      commands: []
      notices: [{ severity: critical, says: No action taken }]

  - case: a member that is not simply down is not touched
    table:
      - row: the members are unreachable
        timeline: [{ at: 1s, cut: [zk2, zk3] }]
      - row: a member is running but not serving
        # Its data is newer than what the others serve, so it cannot follow them.
        cluster: { zookeeper: { zk3: { state: down, epoch: 9 } } }
        timeline: [{ at: 1s, start: zk3 }]
    expect:
      outcome: escalated
      avoids: [may_i]
      commands: []

  - case: a member that does not come back fails the run
    timeline: [{ at: 1s, kill: zk3 }]
    table:
      - row: its command fails
        commands: [{ on: zk3, do: start, fails: always, says: no space left }]
        expect: { path: [..., start], reason: no space left }
      - row: its command hangs
        commands: [{ on: zk3, do: start, hangs: always }]
        expect: { path: [..., start], reason: not done within 1m }
      - row: it has no quorum to serve with
        timeline: [{ at: 1s, kill: [zk1, zk2] }]
        expect: { path: [..., start, serves], commands: [{ zk1: start zookeeper }], reason: not within 1m }
    expect:
      outcome: failed
      commands: [{ zk3: start zookeeper }]
      notices: [{ severity: critical, says: "Failed: zk" }]

  - case: it is unknown which members are down
    timeline: [{ at: 1s, kill: zk2 }, { at: 1s, cut: zk3 }]
    expect:
      outcome: failed
      path: [..., may_i, start_each]
      commands: []

cannot_be_walked:
  - { step: start_each, on: skipped, because: the approval before it is requested only if a member is down }
