# yaml-language-server: $schema=../../schemas/test.schema.json
tests: site_failback.yaml

given:
  cluster:
    brokers:
      kafka1: { datacenter: us-east-1 }
      kafka2: { datacenter: us-east-1 }
      kafka3: { datacenter: us-west-2 }
      kafka4: { datacenter: us-west-2 }
    nodes:
      mirror1: { roles: mirror, service: mirror_maker, datacenter: us-west-2, state: down }
      mirror2: { roles: mirror, service: mirror_back, datacenter: us-east-1, state: down }
      witness1: { roles: witness, datacenter: us-west-2 }
      witness2: { roles: witness, datacenter: us-central-1 }
      control1: { roles: failover_control, datacenter: us-central-1 }
  answers:
    # The simulator treats all brokers as one cluster. These answers describe two healthy clusters.
    - { kafka: { under_replicated: 0, offline: 0 } }
    - { ssh: can-reach }
    - { ssh: [is-fenced, us-east-1] }
    - { ssh: has-no-clients }
    - { ssh: only-here }
    - { ssh: [lock, held] }
    - { ssh: [caught-up, us-east-1] }
    - { ssh: [caught-up, us-west-2] }
    - { ssh: [is-fenced, us-west-2] }
    - { ssh: mirroring-stopped }
    - { ssh: is-promoted }
    - { ssh: [offsets, applied] }
    - { ssh: [takes-writes, us-east-1] }
    - { ssh: [takes-writes, us-west-2] }
    - { ssh: canary }
  people:
    ada: { roles: [sre, on_call], after: 3m }
    edsger: { roles: eng_vp, after: 4m }
    grace: { roles: cto, after: 1h }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 1m }
  until: 48h

cases:
  # ── Readiness ──
  - case: an old primary that accepts writes is not overwritten
    answers: [{ ssh: [is-fenced, us-east-1], from: 1s, exit_status: 1 }]
    expect:
      outcome: escalated
      path: [witnesses_look, look_at_both, is_it_fenced, has_it_clients, is_it_ready, both_may_write, stop_unfenced]
      commands: []
      notices: [{ severity: critical, says: Nothing was copied }]

  - case: the failback does not start until the primary is ready
    table:
      - row: a witness does not reach it
        answers: [{ ssh: can-reach, on: witness2, from: 1s, exit_status: 1 }]
      - row: one of its brokers is down
        timeline: [{ at: 1s, kill: kafka2 }]
      - row: a client is connected to it
        answers: [{ ssh: has-no-clients, from: 1s, exit_status: 1 }]
      - row: the state of its fence is unknown
        answers: [{ ssh: [is-fenced, us-east-1], from: 1s, silent: true }]
    expect:
      outcome: escalated
      path: [..., is_it_ready, not_ready, stop_not_ready]
      commands: []
      notices: [{ severity: warning, says: No failback }]

  - case: one witness is not enough
    cluster: { nodes: { witness2: { roles: mirror } } }
    expect: { outcome: failed, path: [witnesses_look, tell_failure], commands: [] }

  - case: there are two control hosts
    cluster: { nodes: { control2: { roles: failover_control } } }
    expect: { outcome: failed, path: [witnesses_look, look_at_both, is_it_fenced, tell_failure], commands: [] }

  - case: an inventory without brokers
    cluster: { brokers: 0 }
    expect: { outcome: failed, path: [witnesses_look, look_at_both, tell_failure], commands: [] }

  # ── Unmirrored records ──
  - case: the check for unmirrored records gives no result
    table:
      - row: the program gives no clear result
        answers: [{ ssh: only-here, from: 1s, exit_status: 2 }]
      - row: the probe times out
        answers: [{ ssh: only-here, from: 1s, silent: true }]
    expect: { outcome: escalated, path: [..., what_is_only_there, anything_to_give_up, not_ready, stop_not_ready], commands: [] }

  - case: overwriting unmirrored records needs the CTO's approval
    answers:
      - { ssh: only-here, from: 1s, exit_status: 1, stdout: about 18000 records of 3 topics }
      - { ssh: only-here, from: 1h6m }
    table:
      - row: the CTO approves
        expect: { outcome: succeeded, path: [..., may_they_go, may_we_begin, begin, ..., still_fenced, reconcile, copy_back, ..., done] }
      - row: the CTO denies
        people: { grace: { answer: deny } }
        expect: { outcome: escalated, path: [..., may_they_go, declined, stop_declined], commands: [] }
      - row: the CTO does not answer
        people: { grace: { answer: never } }
        expect: { outcome: escalated, path: [..., may_they_go, declined, stop_declined], commands: [] }
      - row: exporting them fails
        commands: [{ on: control1, step: reconcile, fails: always }]
        expect: { outcome: escalated, path: [..., reconcile, hand_over, give_up] }
      - row: exporting them hangs
        commands: [{ on: control1, step: reconcile, hangs: always }]
        expect: { outcome: escalated, path: [..., reconcile, hand_over, give_up] }

  # ── The complete failback ──
  - case: a repaired datacenter becomes the primary again
    expect:
      outcome: succeeded
      path:
        [witnesses_look, look_at_both, is_it_fenced, has_it_clients, is_it_ready, what_is_only_there, anything_to_give_up,
         may_we_begin, begin, take_lock, hold_automation, still_fenced, reconcile, copy_back, everything_is_copied,
         may_producers_stop, look_once_more, copied_once_more, still_ready, stop_producers, writers_are_refused,
         nothing_is_missing, stop_copying_back, promote_primary, apply_offsets, unfence_primary, switch_consumers,
         switch_share, primary_bears_it, switch_share, primary_bears_it, switch_producers, canary, mirror_forward,
         secondary_follows, watch, record, resume_automation, release_lock, announce, done]
      commands:
        - control1: /opt/failover/lock take rehearsal
        - control1: /opt/failover/hold-automation
        - mirror2: start mirror_back
        - control1: /opt/failover/fence us-west-2
        - mirror2: stop mirror_back
        - control1: /opt/failover/promote us-east-1
        - control1: /opt/failover/offsets apply us-east-1
        - control1: /opt/failover/unfence us-east-1
        - control1: /opt/failover/switch consumers us-east-1 10
        - control1: /opt/failover/switch consumers us-east-1 100
        - control1: /opt/failover/switch producers us-east-1 100
        - mirror1: start mirror_maker
        - control1: /opt/failover/record us-east-1 rehearsal
        - control1: /opt/failover/resume-automation
        - control1: /opt/failover/lock release rehearsal
      ends_within: 1h

  # ── Approvals ──
  - case: without two approvals nothing begins
    table:
      - row: denied
        people: { edsger: { answer: deny } }
      - row: nobody answers
        people: { edsger: { answer: never } }
        expect: { ends_after: 2h }
    expect: { outcome: escalated, path: [..., may_we_begin, declined, stop_declined], commands: [] }

  - case: producers are not paused without two approvals
    table:
      - row: denied
        people: { mary: { roles: on_call, answer: deny, after: { min: 1m, max: 9m } } }
        seed: 11                           # too late for the first approval, in time for the second
      - row: nobody answers
        people: { edsger: { after: { min: 1h, max: 20h } } }
        seed: 42                           # in time for the first approval, too late for the second
    expect:
      outcome: escalated
      path: [..., everything_is_copied, may_producers_stop, hand_over, give_up]
      commands: [..., { mirror2: start mirror_back }]

  # ── Before producers are paused: clients are not affected ──
  - case: a change after the approval escalates
    table:
      - row: the old primary accepted a write in the meantime
        answers: [{ ssh: [is-fenced, us-east-1], from: 4m, exit_status: 1 }]
        expect: { path: [..., still_fenced, both_may_write, stop_unfenced] }
      - row: copying back does not finish
        answers: [{ ssh: [caught-up, us-east-1], from: 1s, exit_status: 1 }]
        expect: { path: [..., everything_is_copied, hand_over, give_up] }
      - row: a broker failed during the approval
        timeline: [{ at: 10m, kill: kafka4 }]
        expect: { path: [..., may_producers_stop, look_once_more, copied_once_more, still_ready, hand_over, give_up] }
      - row: a broker becomes unreachable
        timeline: [{ at: 10m, cut: kafka4 }]
        expect: { path: [..., look_once_more, copied_once_more, still_ready, hand_over, give_up] }
    expect: { outcome: escalated }

  # ── While producers are paused: a rollback is still possible ──
  - case: the failback is rolled back
    table:
      - row: the secondary still accepts a write
        answers: [{ ssh: [is-fenced, us-west-2], from: 13m15s, exit_status: 1 }]
        expect: { path: [..., stop_producers, writers_are_refused, go_back, went_back, stop_as_before] }
      - row: the last records do not arrive
        answers: [{ ssh: [caught-up, us-east-1], from: 13m20s, exit_status: 1 }]
        expect: { path: [..., nothing_is_missing, go_back, went_back, stop_as_before] }
      - row: a broker of the primary fails at the last moment
        timeline: [{ at: 13m30s, kill: kafka2 }]
        expect: { path: [..., stop_copying_back, promote_primary, go_back, went_back, stop_as_before] }
    expect:
      outcome: escalated
      commands: [..., { control1: /opt/failover/unfence us-west-2 }]
      notices: [..., { severity: critical, says: us-west-2 accepts writes again }]

  - case: the rollback does not work either
    answers: [{ ssh: [caught-up, us-east-1], from: 13m20s, exit_status: 1 }]
    table:
      - row: it fails
        commands: [{ on: control1, step: go_back, fails: always }]
      - row: it hangs
        commands: [{ on: control1, step: go_back, hangs: always }]
    expect:
      outcome: escalated
      path: [..., go_back, stuck_between, stop_half_way]
      notices: [..., { severity: critical, says: let only one side accept writes }]

  # ── Failing commands ──
  - case: a command that fails or hangs escalates
    table:
      - row: the lock fails
        commands: [{ on: control1, step: take_lock, fails: always }]
        expect: { path: [..., take_lock, hand_over, give_up] }
      - row: the lock hangs
        commands: [{ on: control1, step: take_lock, hangs: always }]
        expect: { path: [..., take_lock, hand_over, give_up] }
      - row: suspending the automation fails
        commands: [{ on: control1, step: hold_automation, fails: always }]
        expect: { path: [..., hold_automation, hand_over, give_up] }
      - row: suspending the automation hangs
        commands: [{ on: control1, step: hold_automation, hangs: always }]
        expect: { path: [..., hold_automation, hand_over, give_up] }
      - row: copying back fails
        commands: [{ on: mirror2, step: copy_back, fails: always }]
        expect: { path: [..., copy_back, hand_over, give_up] }
      - row: copying back hangs
        commands: [{ on: mirror2, step: copy_back, hangs: always }]
        expect: { path: [..., copy_back, hand_over, give_up] }
      - row: the fence of the secondary fails
        commands: [{ on: control1, step: stop_producers, fails: always }]
        expect: { path: [..., stop_producers, go_back, went_back, stop_as_before] }
      - row: the fence of the secondary hangs
        commands: [{ on: control1, step: stop_producers, hangs: always }]
        expect: { path: [..., stop_producers, go_back, went_back, stop_as_before] }
      - row: stopping the mirror fails
        commands: [{ on: mirror2, step: stop_copying_back, fails: always }]
        expect: { path: [..., stop_copying_back, go_back, went_back, stop_as_before] }
      - row: stopping the mirror hangs
        commands: [{ on: mirror2, step: stop_copying_back, hangs: always }]
        expect: { path: [..., stop_copying_back, go_back, went_back, stop_as_before] }
      - row: the promotion fails
        commands: [{ on: control1, step: promote_primary, fails: always }]
        expect: { path: [..., promote_primary, stuck_between, stop_half_way] }
      - row: the promotion hangs
        commands: [{ on: control1, step: promote_primary, hangs: always }]
        expect: { path: [..., promote_primary, stuck_between, stop_half_way] }
      - row: applying the offsets fails
        commands: [{ on: control1, step: apply_offsets, fails: always }]
        expect: { path: [..., apply_offsets, stuck_between, stop_half_way] }
      - row: applying the offsets hangs
        commands: [{ on: control1, step: apply_offsets, hangs: always }]
        expect: { path: [..., apply_offsets, stuck_between, stop_half_way] }
      - row: unfencing the primary fails
        commands: [{ on: control1, step: unfence_primary, fails: always }]
        expect: { path: [..., unfence_primary, stuck_between, stop_half_way] }
      - row: unfencing the primary hangs
        commands: [{ on: control1, step: unfence_primary, hangs: always }]
        expect: { path: [..., unfence_primary, stuck_between, stop_half_way] }
      - row: switching consumers fails
        commands: [{ on: control1, step: switch_share, fails: always }]
        expect: { path: [..., switch_share, stuck_between, stop_half_way] }
      - row: switching consumers hangs
        commands: [{ on: control1, step: switch_share, hangs: always }]
        expect: { path: [..., switch_share, stuck_between, stop_half_way] }
      - row: switching producers fails
        commands: [{ on: control1, step: switch_producers, fails: always }]
        expect: { path: [..., switch_producers, stuck_between, stop_half_way] }
      - row: switching producers hangs
        commands: [{ on: control1, step: switch_producers, hangs: always }]
        expect: { path: [..., switch_producers, stuck_between, stop_half_way] }
      - row: mirroring again fails
        commands: [{ on: mirror1, step: mirror_forward, fails: always }]
        expect: { path: [..., mirror_forward, stuck_between, stop_half_way] }
      - row: mirroring again hangs
        commands: [{ on: mirror1, step: mirror_forward, hangs: always }]
        expect: { path: [..., mirror_forward, stuck_between, stop_half_way] }
      - row: recording the result fails
        commands: [{ on: control1, step: record, fails: always }]
        expect: { path: [..., record, stuck_between, stop_half_way] }
      - row: recording the result hangs
        commands: [{ on: control1, step: record, hangs: always }]
        expect: { path: [..., record, stuck_between, stop_half_way] }
      - row: resuming the automation fails
        commands: [{ on: control1, step: resume_automation, fails: always }]
        expect: { path: [..., resume_automation, still_held, stop_at_the_end] }
      - row: resuming the automation hangs
        commands: [{ on: control1, step: resume_automation, hangs: always }]
        expect: { path: [..., resume_automation, still_held, stop_at_the_end] }
      - row: releasing the lock fails
        commands: [{ on: control1, step: release_lock, fails: always }]
        expect: { path: [..., release_lock, still_held, stop_at_the_end] }
      - row: releasing the lock hangs
        commands: [{ on: control1, step: release_lock, hangs: always }]
        expect: { path: [..., release_lock, still_held, stop_at_the_end] }
    expect: { outcome: escalated, notices: [..., { to: oncall, severity: critical }] }

  - case: a failed validation escalates
    table:
      - row: a broker of the primary fails under the first stage of consumers
        timeline: [{ at: 13m34s500ms, kill: kafka2 }]
        expect: { path: [..., switch_share, primary_bears_it, stuck_between, stop_half_way] }
      - row: the test record does not arrive
        answers: [{ ssh: canary, from: 1s, exit_status: 1 }]
        expect: { path: [..., canary, stuck_between, stop_half_way] }
      - row: the secondary does not catch up
        answers: [{ ssh: [caught-up, us-west-2], from: 1s, exit_status: 1 }]
        expect: { path: [..., secondary_follows, stuck_between, stop_half_way] }
    expect: { outcome: escalated }

  - case: with one more dead host, the clients stay
    timeline: [{ at: 1s, cut: kafka2 }]
    expect: { outcome: escalated, commands: [], notices: [kafka2] }

cannot_be_walked:
  - { step: look_once_more, on: refused, because: look_at_both has already probed the same brokers }
  - { step: switch_consumers, on: skipped, because: its list is a constant }
