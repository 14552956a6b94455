# yaml-language-server: $schema=../schemas/test.schema.json
tests: zookeeper_hosts_lost.yaml

# zk2 and zk3 are gone; zk1 survives. The simulator does not run scripts: IntegrationTests do, on real servers.
given:
  cluster:
    zookeeper: { zk1: { state: down } }
    nodes:
      zk2: { roles: retired_zookeeper, service: zookeeper }
      zk3: { roles: retired_zookeeper, service: zookeeper }
  timeline: [{ at: 1s, cut: [zk2, zk3] }]
  people:
    ada: { roles: sre, after: 1m }
    bo: { roles: sre, after: 4m }
  durations: { start_member: 3s, stop_member: 1s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: the survivor becomes an ensemble of one
    expect:
      outcome: succeeded
      commands: [{ zk1: script }, { zk1: stop zookeeper }, { zk1: script }, { zk1: script }, { zk1: start zookeeper }]
      notices: [..., { severity: warning, says: set zookeeper.connect on every broker }]

  - case: replacements start after the survivor
    seeds: 8
    cluster: &replacements
      zookeeper: { zk1: { state: up }, zk4: { state: down, data: lost }, zk5: { state: down, data: lost } }
    durations: { start_member: { min: 1s, max: 20s }, election: { min: 200ms, max: 4s } }
    expect:
      outcome: succeeded
      path: [..., stop_survivors, back_up_data, write_membership, start_trusted, trusted_answers, start_majority, survivor_leads, start_rest, validate, ...]
      commands: [..., { zk1: start zookeeper }, { zk4: start zookeeper }, { zk5: start zookeeper }]

  - case: of two survivors, the one with the newer data starts first
    cluster:
      zookeeper: { zk1: { data: stale }, zk4: { state: down }, zk5: { state: down, data: lost } }
    expect:
      outcome: succeeded
      commands: [..., { zk4: start zookeeper }, { zk1: start zookeeper }, { zk5: start zookeeper }]

  - case: it refuses before it asks
    table:
      - row: a retired host answers
        timeline: [{ at: 5s, heal: zk3 }]
        expect: { reason: a retired host answers (zk3) }
      - row: a retired host is up without ZooKeeper
        timeline: [{ at: 5s, heal: zk3 }, { at: 6s, kill: zk3 }]
        expect: { reason: or restore the old configuration and run }
      - row: the quorum is not lost
        cluster: { zookeeper: { zk1: { state: up }, zk4: {} } }
        expect: { reason: stop ZooKeeper there and remove version-2 from }
      - row: no member has data
        cluster: { zookeeper: { zk1: { data: lost } } }
        expect: { reason: and every other member must be intact }
      - row: the survivor is unreachable
        timeline: [{ at: 1s, cut: zk1 }]
        expect: { reason: and every other member must be intact }
      - row: no host is retired
        cluster: { nodes: { zk2: { roles: other }, zk3: { roles: other } } }
        expect: { reason: retired_zookeeper }
    expect: { outcome: escalated, commands: [] }

  - case: it changes nothing without a passed check, two approvals and an unchanged cluster
    table:
      - row: the check fails
        commands: [{ on: zk1, step: check_members, fails: always, says: 2 of 3 old voters survive }]
        expect: { path: [..., check_members, ...], reason: 2 of 3 old voters survive }
      - row: the check hangs
        commands: [{ on: zk1, step: check_members, hangs: always }]
        expect: { path: [..., check_members, ...], reason: action taken on }
      - row: the second approver denies
        people: { bo: { answer: deny } }
        expect: { reason: denied by bo }
      - row: the second approver does not answer
        people: { bo: { answer: never } }
        expect: { reason: 1 of 2 approvals, ends_after: 30m }
      - row: a retired host returns
        timeline: [{ at: 3m, heal: zk2 }]
        expect: { reason: a retired host answers (zk2) }
      - row: the survivor loses its data
        timeline: [{ at: 3m, wipe: zk1 }]
        expect: { path: [..., still_lost, ...], reason: a member changed its state or became }
      - row: the survivor becomes unreachable
        timeline: [{ at: 3m, cut: zk1 }]
        expect: { path: [..., still_lost, ...], reason: a member changed its state or became }
    expect: { outcome: escalated, commands: [{ zk1: script }] }

  - case: a command that fails or hangs stops the recovery
    cluster: *replacements
    table:
      - row: stop_survivors fails
        commands: [{ on: zk1, step: stop_survivors, fails: always }]
        expect: { path: [..., stop_survivors, ...] }
      - row: stop_survivors hangs
        commands: [{ on: zk1, step: stop_survivors, hangs: always }]
        expect: { path: [..., stop_survivors, ...] }
      - row: back_up_data fails
        commands: [{ on: zk1, step: back_up_data, fails: always }]
        expect: { path: [..., back_up_data, ...] }
      - row: back_up_data hangs
        commands: [{ on: zk1, step: back_up_data, hangs: always }]
        expect: { path: [..., back_up_data, ...] }
      - row: write_membership fails
        commands: [{ on: zk4, step: write_membership, fails: always }]
        expect: { path: [..., write_membership, ...] }
      - row: write_membership hangs
        commands: [{ on: zk4, step: write_membership, hangs: always }]
        expect: { path: [..., write_membership, ...] }
      - row: start_trusted fails
        commands: [{ on: zk1, step: start_trusted, fails: always }]
        expect: { path: [..., start_trusted, ...] }
      - row: start_trusted hangs
        commands: [{ on: zk1, step: start_trusted, hangs: always }]
        expect: { path: [..., start_trusted, ...] }
      - row: start_majority fails
        commands: [{ on: zk4, step: start_majority, fails: always }]
        expect: { path: [..., start_majority, ...] }
      - row: start_majority hangs
        commands: [{ on: zk4, step: start_majority, hangs: always }]
        expect: { path: [..., start_majority, ...] }
      - row: start_rest fails
        commands: [{ on: zk5, step: start_rest, fails: always }]
        expect: { path: [..., start_rest, ...] }
      - row: start_rest hangs
        commands: [{ on: zk5, step: start_rest, hangs: always }]
        expect: { path: [..., start_rest, ...] }
    expect:
      outcome: escalated
      notices: [..., { severity: critical, says: Do not start empty members manually }]

  - case: a change during the recovery stops it
    cluster: *replacements
    table:
      - row: a quorum forms before the survivor is stopped
        durations: { probe: 2s, start_member: 1s }
        timeline: [{ at: 4m27s, start: zk4 }]
        expect: { path: [..., stop_survivors, ...], reason: Do not start empty members manually }
      - row: a replacement is started too early
        timeline: [{ at: 4m23s800ms, start: zk4 }]
        expect: { path: [..., start_trusted, ...], reason: Do not start empty members manually, commands: [..., { zk5: script }] }
      - row: the survivor exits after its start
        timeline: [{ at: 4m31s, kill: zk1 }]
        expect: { path: [..., trusted_answers, ...], reason: Do not start empty members manually }
      - row: the survivor exits while the majority starts
        cluster: &five { zookeeper: { zk6: { state: down, data: lost }, zk7: { state: down, data: lost } } }
        timeline: [{ at: 4m35s, kill: zk1 }]
        expect: { path: [..., start_majority, ...], reason: Do not start empty members manually, commands: [..., { zk4: start zookeeper }] }
      - row: the survivor exits while the rest starts
        cluster: *five
        timeline: [{ at: 4m47s200ms, kill: zk1 }]
        expect: { path: [..., start_rest, ...], reason: its requirement is not met, commands: [..., { zk6: start zookeeper }] }
      - row: no leader is elected
        durations: { election: 20m }
        expect: { path: [..., survivor_leads, ...], reason: "[zk1, not serving]" }
      - row: a member exits before the validation ends
        timeline: [{ at: 4m42s, kill: zk4 }]
        expect: { path: [..., validate, ...], reason: "[zk4, not serving]" }
    expect: { outcome: escalated }

  - case: with one more dead host, the membership stays, because that host may have the newest data
    cluster: *replacements
    timeline: [{ at: 1s, cut: zk5 }]
    expect: { outcome: escalated, commands: [], reason: zk5 }

cannot_be_walked:
  - step: a_voter_has_intact_data_and_the_other_members
    on: unknown
    because: the guard before it has read the same results
  - { step: failed, on: finished, because: every failure has a route; only the deadline of the run leads here }
