# yaml-language-server: $schema=../schemas/test.schema.json
tests: under_replicated_partitions.yaml

given:
  cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} }, brokers: { kafka1: {}, kafka2: {}, kafka3: {} } }
  answers:
    - { ssh: missed-by-all, stdout: "broker 2 is out of sync in 31 of 31 partitions\n2\n" }
  people: { ada: { roles: sre, after: 2m } }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }
  until: 6h

cases:
  # ── Detecting the problem ──
  - case: all partitions are fully replicated
    expect: { outcome: not_needed, path: [look, what_is_it, not_needed], commands: [], notices: [] }

  - case: the trigger fires after one broker is down for five minutes
    start: on_trigger
    timeline: [{ at: 20s, kill: kafka2 }]
    expect: { outcome: succeeded, path: [look, what_is_it, wait_it_out, ..., the_one_that_is_down, ..., done] }

  - case: several brokers are down
    timeline: [{ at: 1s, kill: [kafka2, kafka3] }]
    expect: { outcome: escalated, path: [look, what_is_it, a_cascade, stop_for_cascade], commands: [] }

  - case: an unreachable broker may still be serving clients
    timeline: [{ at: 1s, cut: kafka2 }]
    answers: [{ kafka: { under_replicated: 0, offline: 0 } }]
    expect: { outcome: escalated, path: [look, what_is_it, cannot_tell, stop_unseen], commands: [] }

  - case: no action is taken if the cluster recovers on its own
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }, { kafka: { under_replicated: 0, offline: 0 }, from: 1m }]
    expect:
      outcome: not_needed
      path: [look, what_is_it, wait_it_out, tell_recovery, it_was_over]
      commands: []
      notices: [{ severity: info, says: No action taken }]

  # ── Reassignments ──
  - case: no serving broker is restarted while partitions are moved
    answers: [{ kafka: { under_replicated: 31, offline: 0, reassigning: 2 } }]
    expect:
      outcome: not_needed
      path: [..., wait_it_out, which_are_missed, who_is_it, being_moved, leave_the_move]
      commands: []

  # ── The quorum comes first ──
  - case: without a quorum nothing is done, and Kafka's tools are not called
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }]
    table:
      - row: from the start
        timeline: [{ at: 1s, kill: [zk1, zk2] }]
        expect: { path: [look, what_is_it, quorum_first, stop_before_quorum] }
      - row: during the wait
        timeline: [{ at: 1m, kill: [zk1, zk2] }]
        expect: { path: [..., which_are_missed, who_is_it, quorum_first, stop_before_quorum] }
      - row: during the approval
        timeline: [{ at: 4m, kill: [zk1, zk2] }]
        expect: { path: [..., is_it_still_so, quorum_first, stop_before_quorum] }
      - row: KRaft
        cluster: { zookeeper: 0, controllers: 3 }
        timeline: [{ at: 1s, isolate: [controller1, controller2, controller3] }]
    expect: { outcome: escalated, commands: [], notices: [{ severity: critical, says: Restore the quorum first }] }

  - case: a broker that is down is started in every mode
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - { row: KRaft, cluster: { zookeeper: 0, controllers: 3, min_insync_replicas: 2 } }
      - { row: combined, cluster: { zookeeper: 0, controllers: combined, min_insync_replicas: 3 } }
    expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: start kafka }] }

  # ── Finding the broker ──
  - case: the down broker is started after its diagnostics are saved
    seeds: 4
    durations: { start_broker: { min: 20s, max: 2m }, catch_up: { min: 10s, max: 5m } }
    timeline: [{ at: 1s, kill: kafka2 }]
    expect:
      outcome: succeeded
      path:
        [look, what_is_it, wait_it_out, which_are_missed, who_is_it, the_one_that_is_down,
         keep_evidence, session_expires, start_broker, it_takes_connections, all_replicas, announce, done]
      commands: [{ kafka2: script }, { kafka2: start kafka }]

  - case: the brokers are probed again after the wait
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - row: by now several are down
        timeline: [{ at: 2m, kill: kafka3 }]
        expect: { path: [..., which_are_missed, who_is_it, a_cascade, stop_for_cascade] }
      - row: it can no longer be reached
        timeline: [{ at: 2m, cut: kafka2 }]
        expect: { path: [..., which_are_missed, who_is_it, cannot_tell, stop_unseen] }
    expect: { outcome: escalated, commands: [] }

  - case: partitions without a leader escalate
    table:
      - row: the brokers report them
        answers: [{ kafka: { under_replicated: 31, offline: 4 } }]
        expect: { path: [..., who_is_it, without_leader, stop_without_leader] }
      - row: kafka-topics.sh reports them
        answers: [{ kafka: { under_replicated: 31, offline: 0 } }, { ssh: missed-by-all, from: 1s, exit_status: 4 }]
        expect: { path: [..., complaints, one_or_many, without_leader, stop_without_leader] }
    expect: { outcome: escalated, commands: [] }

  - case: the broker that is out of sync everywhere is restarted after an approval
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }, { kafka: { under_replicated: 0, offline: 0 }, from: 6m }]
    expect:
      outcome: succeeded
      path:
        [..., who_is_it, complaints, one_or_many, name_it, may_i_restart, still_so, is_it_still_so, complaints_again,
         is_it_the_same, restart_broker, it_takes_connections, all_replicas, announce, done]
      commands: [{ kafka2: restart kafka }]

  - case: no broker is restarted if several are out of sync
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }, { ssh: missed-by-all, from: 1s, exit_status: 1 }]
    expect: { outcome: escalated, path: [..., complaints, one_or_many, no_common_cause, stop_without_suspect], commands: [] }

  - case: the search for the broker gives no result
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }]
    table:
      - row: the program gives no clear result
        answers: [{ ssh: missed-by-all, from: 1s, exit_status: 2 }]
      - row: the probe times out
        answers: [{ ssh: missed-by-all, from: 1s, silent: true }]
    expect: { outcome: escalated, path: [..., complaints, one_or_many, cannot_tell, stop_unseen], commands: [] }

  - case: without an approval nothing is restarted
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }]
    table:
      - row: denied
        people: { ada: { answer: deny } }
      - row: nobody answers
        people: { ada: { answer: never } }
        expect: { ends_after: 30m }
    expect: { outcome: escalated, path: [..., may_i_restart, hand_over, give_up], commands: [] }

  - case: the checks are repeated after the approval
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }]
    table:
      - row: the partitions have recovered
        answers: [{ kafka: { under_replicated: 0, offline: 0 }, from: 4m }]
        expect: { outcome: not_needed, path: [..., is_it_still_so, tell_recovery, it_was_over] }
      - row: the second search times out
        answers: [{ ssh: missed-by-all, from: 4m, silent: true }]
        expect: { outcome: escalated, path: [..., is_it_the_same, hand_over, give_up] }
      - row: another broker is out of sync by now
        answers: [{ ssh: missed-by-all, from: 4m, stdout: "3" }]
        expect: { outcome: escalated, path: [..., is_it_the_same, hand_over, give_up] }
      - row: another broker failed
        timeline: [{ at: 4m, kill: kafka3 }]
        expect: { outcome: escalated, path: [..., is_it_still_so, hand_over, give_up] }
      - row: a broker is unreachable
        timeline: [{ at: 4m, cut: kafka3 }]
        expect: { outcome: escalated, path: [..., is_it_still_so, cannot_tell, stop_unseen] }
    expect: { commands: [] }

  # ── Failing commands ──
  - case: a command that fails or hangs escalates
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - row: saving the diagnostics fails
        commands: [{ on: kafka2, step: keep_evidence, fails: always }]
        expect: { outcome: failed, path: [..., keep_evidence, tell_failure] }
      - row: saving the diagnostics hangs
        commands: [{ on: kafka2, step: keep_evidence, hangs: always }]
        expect: { outcome: failed, path: [..., keep_evidence, tell_failure] }
      - row: the start fails
        commands: [{ on: kafka2, do: start, fails: always }]
        expect: { outcome: escalated, path: [..., start_broker, hand_over, give_up] }
      - row: the start hangs
        commands: [{ on: kafka2, do: start, hangs: always }]
        expect: { outcome: escalated, path: [..., start_broker, hand_over, give_up] }
      - row: the ensemble has no leader
        timeline: [{ at: 3m20s, kill: [zk1, zk2] }]
        expect: { outcome: escalated, path: [..., start_broker, hand_over, give_up] }
      - row: it accepts no connections
        durations: { start_broker: 2h }
        expect: { outcome: escalated, path: [..., it_takes_connections, hand_over, give_up] }
      - row: it does not catch up
        durations: { catch_up: 2h }
        expect: { outcome: escalated, path: [..., all_replicas, hand_over, give_up] }

  - case: a failed restart escalates
    answers: [{ kafka: { under_replicated: 31, offline: 0 } }]
    table:
      - row: it fails
        commands: [{ on: kafka2, do: restart, fails: always }]
      - row: it hangs
        commands: [{ on: kafka2, do: restart, hangs: always }]
      - row: no broker has the reported id
        answers: [{ ssh: missed-by-all, from: 1s, stdout: "broker 9 is out of sync in 31 of 31 partitions\n9\n" }]
    expect: { outcome: escalated, path: [..., restart_broker, hand_over, give_up] }

  - case: an inventory without brokers
    cluster: { brokers: 0 }
    expect: { outcome: failed, path: [look, tell_failure], commands: [] }

cannot_be_walked:
  - { step: who_is_it, on: otherwise, because: one of the branches is true once every broker's state is known }
  - { step: keep_evidence, on: refused, because: who_is_it leads here only if exactly one broker is down }
  - { step: complaints, on: refused, because: "without brokers, the step look is refused first" }
  - { step: complaints_again, on: refused, because: "without brokers, the step look is refused first" }
