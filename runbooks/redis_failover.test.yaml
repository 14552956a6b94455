# yaml-language-server: $schema=../schemas/test.schema.json
tests: redis_failover.yaml

given:
  cluster:
    roles: { redis: { service: redis } }
    nodes:
      redis1: { roles: redis, ports: { main: 6379 } }
      redis2: { roles: redis, ports: { main: 6379 } }
      redis3: { roles: redis, ports: { main: 6379 } }
  parameters: { primary: redis1 }
  people: { ada: { roles: sre, after: 50s } }
  timeline: [{ at: 1s, kill: redis1 }]
  # The approval comes at about 72s. The answers from 110s show the effects of the commands.
  answers:
    - { redis: main, on: redis2, role: replica, link_up: false, offset: 100 }
    - { redis: main, on: redis3, role: replica, link_up: false, offset: 200 }
    - { redis: main, on: redis3, role: primary, from: 110s }
    - { redis: main, on: redis2, role: replica, link_up: true, from: 110s }
  durations: { command: 10s, probe: 10ms }
  start: { at: 10s }

cases:
  - case: the old primary is stopped, and the most current replica is promoted
    expect:
      outcome: succeeded
      commands: [{ engine: script }, { redis1: stop redis }, { redis1: script }, { redis3: script }, { redis2: script }]
      notices: [..., { says: redis3 is the Redis primary now }]

  - case: replica-priority comes before the amount of data
    table:
      - row: the most current replica must never be promoted
        answers: [{ redis: main, on: redis3, role: replica, link_up: false, offset: 200, priority: 0, from: 1s }]
      - row: another replica is preferred
        answers: [{ redis: main, on: redis2, role: replica, link_up: false, offset: 100, priority: 10, from: 1s }]
    answers:
      - { redis: main, on: redis2, role: primary, from: 111s }
      - { redis: main, on: redis3, role: replica, link_up: true, from: 111s }
    expect:
      outcome: succeeded
      commands: [{ engine: script }, { redis1: stop redis }, { redis1: script }, { redis2: script }, { redis3: script }]
      notices: [..., redis2 is the Redis primary now]

  - case: replicas that have lost another address need a confirmation
    commands: [{ step: same_address, fails: always }]
    table:
      - row: it is the same server
        people: { ada: { after: 25s } }
        expect: { outcome: succeeded, path: [..., confirm_primary, ..., may_i, ...] }
      - row: it is another
        people: { ada: { answer: deny } }
        expect: &unconfirmed { outcome: escalated, avoids: [may_i] }
      - { row: there is no answer, people: { ada: { answer: never } }, expect: *unconfirmed }

  - case: so do addresses that could not be compared
    commands: [{ step: same_address, hangs: always }]
    people: { ada: { answer: deny } }
    expect: *unconfirmed

  - case: a primary that the requester has fenced is not contacted
    parameters: { primary_is_fenced: true }
    table:
      - row: it is unreachable
        timeline: [{ at: 2s, cut: redis1 }]
      - row: a firewall refuses its connections
    expect:
      outcome: succeeded
      commands: [{ engine: script }, { engine: script }, { redis3: script }, { redis2: script }]
      notices: [..., redis1 must not start]

  - case: no replica is promoted if the host cannot be fenced
    timeline: [{ at: 40s, cut: redis1 }]
    table:
      - row: the program fails
        commands: [{ step: fence_host, fails: always }]
      - row: it hangs
        commands: [{ step: fence_host, hangs: always }]
      - row: its result is lost
        commands: [{ step: fence_host, doubtful: always }]
    expect: { outcome: escalated, path: [..., fence_host, ...], reason: No replica was promoted }

  - case: a single replica is promoted
    cluster: { nodes: { redis2: { roles: web } } }
    expect: { outcome: succeeded, commands: [{ engine: script }, { redis1: stop redis }, { redis1: script }, { redis3: script }] }

  - case: a node without the role is refused
    cluster: { nodes: { redis1: { roles: web } } }
    expect: { outcome: failed, commands: [] }

  - case: no server is changed
    table:
      - row: the primary runs
        timeline: [{ at: 2s, start: redis1 }]
        answers: [{ redis: main, on: redis1 }]
        expect: { notices: [redis1 accepts connections] }
      - row: the primary runs although it is said to be fenced
        timeline: [{ at: 2s, start: redis1 }]
        parameters: { primary_is_fenced: true }
        expect: { notices: [redis1 accepts connections] }
      - row: the primary is unreachable
        timeline: [{ at: 2s, cut: redis1 }]
        expect: { notices: [primary_is_fenced=true] }
      - row: another server is a primary
        answers: [{ redis: main, on: redis2, role: primary, from: 1s }]
        expect: { notices: ["redis2: primary"] }
      - row: Sentinel manages the servers
        answers: [{ redis: main, on: redis2, role: replica, link_up: false, has_sentinel: true, from: 1s }]
        expect: { notices: [Sentinel manages these servers] }
      - row: the replicas follow different primaries
        answers: [{ redis: main, on: redis2, role: replica, link_up: false, primary_address: "other:6379", from: 1s }]
        expect: { path: [..., links_are_down, ...], reason: No replica was promoted }
      - row: every replica has the priority 0
        answers:
          - { redis: main, on: redis2, role: replica, link_up: false, priority: 0, from: 1s }
          - { redis: main, on: redis3, role: replica, link_up: false, priority: 0, from: 1s }
        expect: { notices: [none reports a replica-priority above 0] }
      - row: the approver denies it
        people: { ada: { answer: deny } }
        expect: { path: [..., may_i, ...], reason: No replica was promoted }
      - row: the approval times out
        people: { ada: { answer: never } }
        expect: { path: [..., may_i, ...], reason: No replica was promoted }
      - row: the primary returns before the approval
        timeline: [{ at: 40s, start: redis1 }]
        expect: { reason: so there would be two primaries }
    expect: { outcome: escalated, avoids: [stop_primary, fence_host, promote] }

  - case: no replica is promoted unless the old primary has stopped
    table:
      - row: the stop fails
        commands: [{ step: stop_primary, fails: always }]
      - row: the stop hangs
        commands: [{ step: stop_primary, hangs: always }]
        timeline: [{ at: 80s, start: redis1 }]
      - row: the stop is in doubt
        timeline: [{ at: 75s, cut: redis1 }]
    expect: { outcome: escalated, commands: [{ engine: script }, { redis1: stop redis }] }

  - case: no replica is promoted if the old primary could return, or the replicas have changed
    table:
      - row: its configuration cannot be written
        commands: [{ step: demote_primary, fails: always }]
      - row: it starts again
        timeline: [{ at: 88s, start: redis1 }]
      - row: another replica has more data now
        answers: [{ redis: main, on: redis2, role: replica, link_up: false, offset: 300, from: 40s }]
        expect: { reason: the replicas have changed since the approval }
      - row: the chosen replica has the priority 0 now
        answers: [{ redis: main, on: redis3, role: replica, link_up: false, offset: 200, priority: 0, from: 40s }]
        expect: { reason: the replicas have changed since the approval }
      - row: a replica that must never be promoted has more data now
        answers: [{ redis: main, on: redis2, role: replica, link_up: false, offset: 300, priority: 0, from: 40s }]
        expect: { reason: the replicas have changed since the approval }
      - row: another replica was promoted in the meantime
        answers: [{ redis: main, on: redis2, role: primary, from: 40s }]
        expect: { reason: the replicas have changed since the approval }
      - row: a replica has become unreachable
        timeline: [{ at: 40s, cut: redis2 }]
        expect: { reason: the replicas have changed since the approval }
    expect: { outcome: escalated, commands: [{ engine: script }, { redis1: stop redis }, { redis1: script }] }

  - case: a command of the failover does not succeed
    table:
      - row: the promotion fails
        commands: [{ step: promote, fails: always }]
        expect: { avoids: [follow] }
      - row: the replica stays a replica
        answers: [{ redis: main, on: redis3, role: replica, link_up: false, from: 110s }]
        expect: { avoids: [follow] }
      - row: a replica cannot be reconfigured
        commands: [{ step: follow, fails: always }]
      - row: a replica does not connect
        answers: [{ redis: main, on: redis2, role: replica, link_up: false, from: 110s }]
    expect: { outcome: failed, notices: [..., { severity: critical, says: A replica may have been promoted }] }

  - case: with one more dead host, no replica is promoted, because that host may have the most data
    timeline: [{ at: 1s, cut: redis2 }]
    expect: { outcome: escalated, commands: [], reason: redis2 }

cannot_be_walked:
  - { step: can_be_fenced, on: "false", because: a primary that answers has already ended the run }
