# yaml-language-server: $schema=../schemas/test.schema.json
tests: consumer_lag.yaml

given:
  cluster:
    brokers: { kafka1: {}, kafka2: {}, kafka3: {} }
    nodes:
      billing1: { roles: consumer, service: consumer }
      billing2: { roles: consumer, service: consumer }
  # By default the group is stable and stuck. The run reads it at 30s, 2m30s and 3m.
  answers:
    - { kafka_group: billing, state: stable, lag: 830000, committed: 410998 }
    - { service: consumer, running: true }
  people: { ada: { roles: sre, after: 2m } }
  durations: { start_broker: 20s, catch_up: 20s, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 30s }
  parameters: { group: billing }
  until: 6h

cases:
  # ── Cluster health ──
  - case: an unhealthy cluster must be repaired first
    table:
      - row: a broker is down
        timeline: [{ at: 1s, kill: kafka2 }]
      - row: partitions are under-replicated
        answers: [{ kafka: { under_replicated: 4, offline: 0 } }]
    expect:
      outcome: escalated
      path: [look_at_brokers, ...]
      reason: Run the runbook under_replicated_partitions first
      commands: []

  - case: a broker is unreachable
    timeline: [{ at: 1s, cut: kafka2 }]
    answers: [{ kafka: { under_replicated: 0, offline: 0 } }]
    expect: { outcome: escalated, path: [look_at_brokers, ...], reason: because a check gave no clear result, commands: [] }

  - case: an inventory without brokers
    cluster: { brokers: 0 }
    expect: { outcome: failed, path: [look_at_brokers], commands: [] }

  # ── Lag and group state ──
  - case: the group is not lagging
    answers: [{ kafka_group: billing, from: 1s, lag: 1200 }]
    expect:
      outcome: not_needed
      path: [look_at_brokers, is_the_cluster_well, ..., lag, ...]
      reason: the group is not lagging
      commands: []
      notices: []

  - case: an unclear result is never guessed
    table:
      - row: the group cannot be read
        probe_results: [{ step: lag, result: { answered: true, problem: it does not exist } }]
        expect: { path: [..., lag, ...], reason: because a check gave no clear result }
      - row: the first reading times out
        answers: [{ kafka_group: billing, from: 1s, silent: true }]
        expect: { path: [..., lag, ...], reason: because a check gave no clear result }
      - row: the second reading times out
        answers: [{ kafka_group: billing, from: 2m, silent: true }]
        expect: { path: [..., lag_again, ...], reason: because a check gave no clear result }
      - row: the third reading times out
        answers: [{ kafka_group: billing, from: 2m45s, silent: true }]
        expect: { path: [..., does_it_read, ...], reason: because a check gave no clear result }
      - row: the service check fails
        answers: [{ kafka_group: billing, from: 1s, state: empty, lag: 830000 }]
        probe_results: [{ step: do_they_run, result: { answered: true, problem: the state cannot be read } }]
        expect: { path: [..., do_they_run, ...], reason: because a check gave no clear result }
      - row: the service check times out
        answers: [{ kafka_group: billing, from: 1s, state: empty, lag: 830000 }, { service: consumer, from: 1s, silent: true }]
        expect: { path: [..., do_they_run, ...], reason: because a check gave no clear result }
    expect: { outcome: escalated, commands: [] }

  # ── The group is rebalancing ──
  - case: a group that rebalances is given time
    answers: [{ kafka_group: billing, from: 1s, state: rebalancing, lag: 830000 }]
    table:
      - row: it becomes stable and catches up
        answers:
          - { kafka_group: billing, from: 2m, state: stable, lag: 790000 }
          - { kafka_group: billing, from: 30m, lag: 1200 }
        expect:
          outcome: succeeded
          path: [..., settles, ..., lag_again, ..., tell_it_catches_up, catches_up, ...]
      - row: it never becomes stable
        expect: { outcome: escalated, path: [..., settles, ...], reason: Its members may exceed 'max.poll.interval.ms' between polls }
    expect: { commands: [] }

  # ── The group has members ──
  - case: a group that is catching up is monitored
    answers: [{ kafka_group: billing, from: 2m, lag: 790000 }]
    table:
      - row: it catches up
        answers: [{ kafka_group: billing, from: 30m, lag: 1200 }]
        expect: { outcome: succeeded, path: [..., tell_it_catches_up, catches_up, ...] }
      - row: it does not catch up in time
        expect: { outcome: escalated, path: [..., tell_it_catches_up, catches_up, escalate] }
    expect: { commands: [] }

  - case: a group that consumes and falls behind needs more consumers
    answers: [{ kafka_group: billing, from: 2m45s, lag: 871000, committed: 511002 }]
    expect: { outcome: escalated, path: [..., lag_again, ..., does_it_read, ...], reason: "It needs more members (at most one", commands: [] }

  - case: a stuck group is restarted, one host at a time, when its owner approves
    answers: [{ kafka_group: billing, from: 30m, lag: 1200 }]
    table:
      - row: records keep arriving
        answers: [{ kafka_group: billing, from: 2m, lag: 871000, committed: 410998 }]
      - row: no records arrive, so the lag stays the same
    expect:
      outcome: succeeded
      path: [..., may_i_restart, restart_consumers, restart_consumer, it_runs_again, restart_consumer, it_runs_again, catches_up, ...]
      commands: [{ billing1: restart consumer }, { billing2: restart consumer }]

  - case: without an approval nothing is restarted
    table:
      - row: denied
        people: { ada: { answer: deny } }
      - row: nobody answers
        people: { ada: { answer: never } }
        expect: { ends_after: 30m }
    expect: { outcome: escalated, path: [..., may_i_restart, escalate], commands: [] }

  - case: a failed restart escalates
    table:
      - row: it fails
        commands: [{ on: billing1, do: restart, fails: always }]
        expect: { path: [..., restart_consumer, escalate] }
      - row: it hangs
        commands: [{ on: billing1, do: restart, hangs: always }]
        expect: { path: [..., restart_consumer, escalate] }
      - row: a broker stops serving
        timeline: [{ at: 4m, kill: kafka2 }]
        expect: { path: [..., restart_consumer, escalate] }
      - row: its process is not running
        answers: [{ service: consumer, from: 1s, running: false }]
        expect: { path: [..., restart_consumer, it_runs_again, escalate] }
    expect: { outcome: escalated }

  - case: the group's hosts are not in the configuration
    cluster: { nodes: { billing1: { roles: mirror }, billing2: { roles: mirror } } }
    table:
      - row: the group is stuck
        expect: { reason: but the configuration has no host with }
      - row: the group is empty
        answers: [{ kafka_group: billing, from: 1s, state: empty, lag: 830000 }]
        expect: { reason: but the configuration has no host with }
    expect: { outcome: escalated, commands: [] }

  # ── The group is empty ──
  - case: consumers that are down are started, one host at a time
    answers:
      - { kafka_group: billing, from: 1s, state: empty, lag: 830000 }
      - { service: consumer, from: 1s, running: false }
      - { service: consumer, from: 33s, on: billing1, running: true }
      - { service: consumer, from: 1m10s, on: billing2, running: true }
      - { kafka_group: billing, from: 30m, lag: 1200 }
    expect:
      outcome: succeeded
      path: [..., do_they_run, ..., start_consumers, start_consumer, it_runs, start_consumer, it_runs, catches_up, ...]
      commands: [{ billing1: start consumer }, { billing2: start consumer }]

  - case: the run escalates if consumers are running but have not joined
    answers: [{ kafka_group: billing, from: 1s, state: empty, lag: 830000 }]
    expect: { outcome: escalated, path: [..., do_they_run, ...], reason: Check the service's log for expired credentials, commands: [] }

  - case: a failed start escalates
    answers:
      - { kafka_group: billing, from: 1s, state: empty, lag: 830000 }
      - { service: consumer, from: 1s, running: false }
    table:
      - row: it fails
        commands: [{ step: start_consumer, fails: always }]
        expect: { path: [..., start_consumer, escalate] }
      - row: it hangs
        commands: [{ step: start_consumer, hangs: always }]
        expect: { path: [..., start_consumer, escalate] }
      - row: a broker stops serving
        timeline: [{ at: 30s45ms, kill: kafka2 }]
        durations: { probe: 10ms }
        expect: { path: [..., start_consumer, escalate] }
      - row: its process is not running
        expect: { path: [..., start_consumer, it_runs, escalate] }
    expect: { outcome: escalated }

  - case: the hosts of another group are left alone
    cluster: { nodes: { billing1: &audit { roles: consumer, labels: { group: audit } }, billing2: *audit } }
    answers: [{ kafka_group: billing, from: 1s, state: empty, lag: 830000 }]
    expect: { outcome: escalated, commands: [], avoids: [start_consumers] }

  - case: with one more dead host, the run does what it can, and names that host
    table:
      - row: the other consumer is started
        timeline: [{ at: 1s, cut: billing1 }]
        answers:
          - { kafka_group: billing, from: 1s, state: empty, lag: 830000 }
          - { service: consumer, from: 1s, running: false }
          - { service: consumer, from: 1m, running: true }
        expect: { commands: [{ billing2: start consumer }], reason: billing1 }
      - row: the other consumer is restarted
        timeline: [{ at: 1s, cut: billing1 }]
        expect: { commands: [{ billing2: restart consumer }, ...], reason: billing1 }
      - row: a broker must be repaired first
        timeline: [{ at: 1s, cut: kafka3 }]
        expect: { commands: [], reason: kafka3 }
    expect: { outcome: escalated }

cannot_be_walked:
  - { step: start_consumers, on: refused, because: a probe's problem is always known }
  - { step: read_hosts, on: refused, because: it is skipped if the group has no host }
  - { step: restart_consumers, on: skipped, because: any_hosts leads here only if there is a host }
  - { step: start_consumers, on: skipped, because: down_or_shut_out leads here only if a consumer is down }
  - { step: do_they_run, on: refused, because: it is skipped if the group has no host }
  - { step: settles, on: refused, because: "without brokers, the step look_at_brokers is refused first" }
