# yaml-language-server: $schema=../schemas/test.schema.json
tests: consumer_lag.yaml

given:
  cluster:
    brokers: { kafka1: {}, kafka2: {}, kafka3: {} }
    nodes:
      billing1: { roles: consumer, service: consumer }
      billing2: { roles: consumer, service: consumer }
  # By default the group is stable, consumes and falls behind. Each case overrides what differs.
  answers:
    - { ssh: lag-within, exit_status: 1, stdout: "830000\n" }
    - { ssh: group-state, stdout: "billing  kafka2:9092 (2)  range  Stable  2" }
    - { ssh: lag-shrinks, exit_status: 1, stdout: "871000\n" }
    - { ssh: commits-move, stdout: "410998 records committed, and 511002 after 30 seconds" }
    - { ssh: [systemctl, is-active], stdout: active }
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
      path: [look_at_brokers, cluster_or_consumers, the_cluster_first, stop_for_cluster]
      commands: []

  - case: a broker is unreachable
    timeline: [{ at: 1s, cut: kafka2 }]
    answers: [{ kafka: { under_replicated: 0, offline: 0 } }]
    expect: { outcome: escalated, path: [look_at_brokers, cluster_or_consumers, cannot_tell, stop_unseen], commands: [] }

  - case: an inventory without brokers
    cluster: { brokers: 0 }
    expect: { outcome: failed, path: [look_at_brokers, tell_failure], commands: [] }

  # ── Lag and group state ──
  - case: the group is not lagging
    answers: [{ ssh: lag-within, from: 1s, stdout: "1200\n" }]
    expect:
      outcome: not_needed
      path: [look_at_brokers, cluster_or_consumers, is_the_cluster_well, lag, is_it_behind, not_needed]
      commands: []
      notices: []

  - case: an unclear result is never guessed
    table:
      - row: the lag check fails
        answers: [{ ssh: lag-within, from: 1s, exit_status: 3 }]
        expect: { path: [..., lag, is_it_behind, cannot_tell, stop_unseen] }
      - row: the lag check times out
        answers: [{ ssh: lag-within, from: 1s, silent: true }]
        expect: { path: [..., lag, is_it_behind, cannot_tell, stop_unseen] }
      - row: the state check fails
        answers: [{ ssh: group-state, from: 1s, exit_status: 2 }]
        expect: { path: [..., who_is_in_it, what_keeps_it, cannot_tell, stop_unseen] }
      - row: the state check times out
        answers: [{ ssh: group-state, from: 1s, silent: true }]
        expect: { path: [..., who_is_in_it, what_keeps_it, cannot_tell, stop_unseen] }
      - row: the second lag check fails
        answers: [{ ssh: lag-shrinks, from: 1s, exit_status: 3 }]
        expect: { path: [..., lag_again, does_it_shrink, cannot_tell, stop_unseen] }
      - row: the second lag check times out
        answers: [{ ssh: lag-shrinks, from: 1s, silent: true }]
        expect: { path: [..., lag_again, does_it_shrink, cannot_tell, stop_unseen] }
      - row: the commit check fails
        answers: [{ ssh: commits-move, from: 1s, exit_status: 2 }]
        expect: { path: [..., does_it_read, slow_or_stuck, cannot_tell, stop_unseen] }
      - row: the commit check times out
        answers: [{ ssh: commits-move, from: 1s, silent: true }]
        expect: { path: [..., does_it_read, slow_or_stuck, cannot_tell, stop_unseen] }
      - row: the service check fails
        answers: [{ ssh: group-state, from: 1s, exit_status: 1 }, { ssh: [systemctl, is-active], from: 1s, exit_status: 4 }]
        expect: { path: [..., do_they_run, down_or_shut_out, cannot_tell, stop_unseen] }
      - row: the service check times out
        answers: [{ ssh: group-state, from: 1s, exit_status: 1 }, { ssh: [systemctl, is-active], from: 1s, silent: true }]
        expect: { path: [..., do_they_run, down_or_shut_out, cannot_tell, stop_unseen] }
    expect: { outcome: escalated, commands: [] }

  # ── The group is rebalancing ──
  - case: a group that rebalances is given time
    answers: [{ ssh: group-state, from: 1s, exit_status: 4, stdout: PreparingRebalance }]
    table:
      - row: it becomes stable and catches up
        answers:
          - { ssh: group-is-stable, exit_status: 1 }
          - { ssh: group-is-stable, from: 2m }
          - { ssh: lag-shrinks, from: 1s, stdout: "790000\n" }
          - { ssh: lag-within, from: 30m, stdout: "1200\n" }
        expect:
          outcome: succeeded
          path: [..., what_keeps_it, settles, let_it_work, lag_again, does_it_shrink, tell_it_catches_up, catches_up, announce, done]
      - row: it never becomes stable
        answers: [{ ssh: group-is-stable, exit_status: 1 }]
        expect: { outcome: escalated, path: [..., what_keeps_it, settles, never_settles, stop_unsettled] }
    expect: { commands: [] }

  # ── The group has members ──
  - case: a group that is catching up is monitored
    answers: [{ ssh: lag-shrinks, from: 1s, stdout: "790000\n" }]
    table:
      - row: it catches up
        answers: [{ ssh: lag-within, from: 30m, stdout: "1200\n" }]
        expect: { outcome: succeeded, path: [..., tell_it_catches_up, catches_up, announce, done] }
      - row: it does not catch up in time
        expect: { outcome: escalated, path: [..., tell_it_catches_up, catches_up, hand_over, give_up] }
    expect: { commands: [] }

  - case: a group that consumes and falls behind needs more consumers
    expect: { outcome: escalated, path: [..., lag_again, does_it_shrink, does_it_read, slow_or_stuck, too_slow, stop_too_slow], commands: [] }

  - case: a stuck group is restarted, one host at a time, when its owner approves
    answers: [{ ssh: commits-move, from: 1s, exit_status: 1 }, { ssh: lag-within, from: 30m, stdout: "1200\n" }]
    table:
      - row: records keep arriving
      - row: no records arrive, so the lag stays the same
        answers: [{ ssh: lag-shrinks, from: 1s, exit_status: 1, stdout: "830000\n" }]
    expect:
      outcome: succeeded
      path:
        [..., slow_or_stuck, any_hosts, may_i_restart, restart_consumers, restart_consumer, it_runs_again, restart_consumer,
         it_runs_again, catches_up, announce, done]
      commands: [{ billing1: restart consumer }, { billing2: restart consumer }]

  - case: without an approval nothing is restarted
    answers: [{ ssh: commits-move, from: 1s, exit_status: 1 }]
    table:
      - row: denied
        people: { ada: { answer: deny } }
      - row: nobody answers
        people: { ada: { answer: never } }
        expect: { ends_after: 30m }
    expect: { outcome: escalated, path: [..., may_i_restart, hand_over, give_up], commands: [] }

  - case: a failed restart escalates
    answers: [{ ssh: commits-move, from: 1s, exit_status: 1 }]
    table:
      - row: it fails
        commands: [{ on: billing1, do: restart, fails: always }]
        expect: { path: [..., restart_consumer, hand_over, give_up] }
      - row: it hangs
        commands: [{ on: billing1, do: restart, hangs: always }]
        expect: { path: [..., restart_consumer, hand_over, give_up] }
      - row: a broker stops serving
        timeline: [{ at: 3m, kill: kafka2 }]
        expect: { path: [..., restart_consumer, hand_over, give_up] }
      - row: its process is not running
        answers: [{ ssh: [systemctl, is-active], from: 1s, exit_status: 3 }]
        expect: { path: [..., restart_consumer, it_runs_again, hand_over, give_up] }
    expect: { outcome: escalated }

  - case: the group's hosts are not in the configuration
    cluster: { nodes: { billing1: { roles: mirror }, billing2: { roles: mirror } } }
    table:
      - row: the group is stuck
        answers: [{ ssh: commits-move, from: 1s, exit_status: 1 }]
        expect: { path: [..., slow_or_stuck, any_hosts, not_ours, stop_not_ours] }
      - row: the group is empty
        answers: [{ ssh: group-state, from: 1s, exit_status: 1 }]
        expect: { path: [..., what_keeps_it, service_of_consumers, not_ours, stop_not_ours] }
    expect: { outcome: escalated, commands: [] }

  # ── The group is empty ──
  - case: consumers that are down are started, one host at a time
    answers:
      - { ssh: group-state, from: 1s, exit_status: 1, stdout: "billing  kafka2:9092 (2)  range  Empty  0" }
      - { ssh: [systemctl, is-active], from: 1s, exit_status: 3, stdout: inactive }
      - { ssh: [systemctl, is-active], from: 33s, on: billing1, stdout: active }
      - { ssh: [systemctl, is-active], from: 1m10s, on: billing2, stdout: active }
      - { ssh: lag-within, from: 30m, stdout: "1200\n" }
    expect:
      outcome: succeeded
      path:
        [..., what_keeps_it, service_of_consumers, do_they_run, down_or_shut_out, start_consumers, start_consumer, it_runs,
         start_consumer, it_runs, catches_up, announce, done]
      commands: [{ billing1: start consumer }, { billing2: start consumer }]

  - case: the run escalates if consumers are running but have not joined
    answers: [{ ssh: group-state, from: 1s, exit_status: 1 }]
    expect: { outcome: escalated, path: [..., do_they_run, down_or_shut_out, shut_out, stop_shut_out], commands: [] }

  - case: a failed start escalates
    answers:
      - { ssh: group-state, from: 1s, exit_status: 1 }
      - { ssh: [systemctl, is-active], from: 1s, exit_status: 3, stdout: inactive }
    table:
      - row: it fails
        commands: [{ on: billing1, do: start, fails: always }]
        expect: { path: [..., start_consumer, hand_over, give_up] }
      - row: it hangs
        commands: [{ on: billing1, do: start, hangs: always }]
        expect: { path: [..., start_consumer, hand_over, give_up] }
      - row: a broker stops serving
        timeline: [{ at: 30s45ms, kill: kafka2 }]
        durations: { probe: 10ms }
        expect: { path: [..., start_consumer, hand_over, give_up] }
      - row: its process is not running
        expect: { path: [..., start_consumer, it_runs, hand_over, give_up] }
      - row: the state of some consumers is unknown
        answers: [{ ssh: [systemctl, is-active], on: billing2, from: 2s, silent: true }]
        expect: { path: [..., down_or_shut_out, start_consumers, hand_over, give_up], commands: [] }
    expect: { outcome: escalated }

cannot_be_walked:
  - { step: cluster_or_consumers, on: otherwise, because: one of the branches is true once every broker's state is known }
  - { step: any_hosts, on: if_unknown, because: the number of hosts is always known }
  - { step: service_of_consumers, on: if_unknown, because: the number of hosts is always known }
  - { step: restart_consumers, on: skipped, because: any_hosts leads here only if there is a host }
  - { step: start_consumers, on: skipped, because: down_or_shut_out leads here only if a consumer is down }
