# yaml-language-server: $schema=../schemas/test.schema.json
tests: zookeeper_fence_retired.yaml

given:
  cluster:
    zookeeper: { zk1: {}, zk4: {}, zk5: {} }
    nodes:
      zk2: { roles: retired_zookeeper, service: zookeeper }
      zk3: { roles: retired_zookeeper, service: zookeeper }
  answers: [{ ssh: "true" }]
  start: { at: 10s }

cases:
  - case: both retired members have returned
    expect:
      outcome: succeeded
      commands: [..., { zk2: script }, { zk3: script }, { zk2: stop zookeeper }, { zk3: stop zookeeper }]
      notices: [{ severity: warning, says: "Fenced zk2, zk3" }]

  - case: the return of one member starts the runbook, also while a new member is unreachable
    start: on_trigger
    timeline: [{ at: 0s, cut: [zk2, zk3, zk5] }, { at: 5m, heal: zk3 }]
    expect: { outcome: succeeded, commands: [{ zk1: script }, { zk4: script }, { zk3: script }, { zk3: stop zookeeper }] }

  - case: there is nothing to fence
    table:
      - row: the retired hosts do not respond
        timeline: [{ at: 1s, cut: [zk2, zk3] }]
      - row: no host is retired
        cluster: { nodes: { zk2: { roles: other }, zk3: { roles: other } } }
    expect: { outcome: not_needed, commands: [], notices: [] }

  - case: a host that answers without a login is reported
    answers: [{ ssh: "true", on: zk3, silent: true, from: 1s }]
    table:
      - row: the other one is fenced
        expect: { commands: [..., { zk2: stop zookeeper }] }
      - row: it is the only one
        timeline: [{ at: 1s, cut: zk2 }]
        expect: { commands: [] }
    expect: { outcome: escalated, reason: cannot log in to fence it }

  - case: nothing is fenced while the new ensemble has no quorum
    timeline: [{ at: 1s, kill: [zk4, zk5] }]
    expect: { outcome: escalated, reason: so they may be the only one, commands: [] }

  - case: nothing is fenced while no new member can be reached
    timeline: [{ at: 1s, cut: [zk1, zk4, zk5] }]
    expect: { outcome: escalated, reason: so they may be the only one, commands: [] }

  - case: a command that fails or hangs is reported
    table:
      - row: check_membership fails
        commands: [{ on: zk1, step: check_membership, fails: always }]
        expect: { path: [..., check_membership, ...] }
      - row: check_membership hangs
        commands: [{ on: zk1, step: check_membership, hangs: always }]
        expect: { path: [..., check_membership, ...] }
      - row: disable_start fails
        commands: [{ on: zk2, step: disable_start, fails: always }]
        expect: { path: [..., disable_start, ...] }
      - row: disable_start hangs
        commands: [{ on: zk2, step: disable_start, hangs: always }]
        expect: { path: [..., disable_start, ...] }
      - row: stop_retired fails
        commands: [{ on: zk2, step: stop_retired, fails: always }]
        expect: { path: [..., stop_retired, ...] }
      - row: stop_retired hangs
        commands: [{ on: zk2, step: stop_retired, hangs: always }]
        expect: { path: [..., stop_retired, ...] }
    expect:
      outcome: escalated
      notices: [{ severity: critical, says: Retired members may still serve clients }]

  - case: with one more dead host, the returned members are fenced
    timeline: [{ at: 1s, cut: zk5 }]
    expect: { outcome: succeeded, commands: [..., { zk3: stop zookeeper }], reason: Also check zk5 }

cannot_be_walked:
  - step: the_new_ensemble_has_its_quorum
    on: unknown
    because: a member whose state is unknown counts as not serving
  - { step: check_membership, on: refused, because: every simulated retired host has an id }
  - { step: failed, on: finished, because: every failure has a route; only the deadline of the run leads here }
