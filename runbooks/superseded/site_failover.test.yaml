# yaml-language-server: $schema=../../schemas/test.schema.json
tests: site_failover.yaml

given:
  cluster:
    brokers:
      kafka1: { datacenter: us-east-1 }
      kafka2: { datacenter: us-east-1 }
      kafka3: { datacenter: us-west-2 }
      kafka4: { datacenter: us-west-2 }
    nodes:
      mirror1: { roles: mirror, service: mirror_maker, datacenter: us-west-2 }
      witness1: { roles: witness, datacenter: us-west-2 }
      witness2: { roles: witness, datacenter: us-central-1 }
      control1: { roles: failover_control, datacenter: us-central-1 }
  timeline: [{ at: 30s, cut: [kafka1, kafka2] }]
  answers:
    - { ssh: can-reach, from: 30s, exit_status: 1 }
    - { ssh: would-lose, exit_status: 0 }
    - { kafka: { under_replicated: 0, offline: 0, lag_seconds: 12 }, on: [kafka3, kafka4] }
    - { ssh: [lock, held] }
    - { ssh: is-fenced }
    - { ssh: mirroring-stopped }
    - { ssh: is-promoted }
    - { ssh: [offsets, applied] }
    - { ssh: canary }
  people:
    ada: { roles: [sre, on_call], after: 4m }
    grace: { roles: cto, after: 4m }
    edsger: { roles: eng_vp, after: 4m }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 1m }

cases:
  # ── Detecting the isolation ──
  - case: a partition of under five minutes starts no run and asks for no approval
    start: on_trigger
    timeline: [{ at: 5m20s, heal: [kafka1, kafka2] }]
    until: 30m
    expect: { outcome: not_started }

  - case: the trigger fires after five minutes without a response
    start: on_trigger
    monitors: { every: 10s, timeout: 5s }
    expect: { outcome: succeeded, path: [witnesses_look, ..., done, how_far_did_it_come, over] }

  - case: a failure of our own link causes no failover
    answers: [{ ssh: can-reach, on: witness1, from: 30s, exit_status: 0 }]
    expect:
      outcome: not_needed
      path: [witnesses_look, look_at_primary, is_it_isolated, not_needed, how_far_did_it_come, over]
      commands: []
      notices: []

  - case: every witness must give a clear result
    table:
      - row: a witness reports an error
        answers: [{ ssh: can-reach, on: witness1, from: 30s, exit_status: 3 }]
      - row: a witness times out
        answers: [{ ssh: can-reach, on: witness1, from: 30s, silent: true }]
    expect:
      outcome: escalated
      path: [witnesses_look, look_at_primary, is_it_isolated, cannot_tell, stop_unseen, how_far_did_it_come, over]
      commands: []

  - case: one witness is not enough
    cluster: { nodes: { witness2: { roles: mirror } } }
    expect: { outcome: failed, path: [witnesses_look, tell_failure, how_far_did_it_come, over], commands: [] }

  - case: it comes back within five minutes
    answers: [{ ssh: can-reach, from: 3m, exit_status: 0 }]
    expect:
      outcome: not_needed
      path: [..., tell_suspicion, watch, tell_return, it_came_back, how_far_did_it_come, over]
      commands: []
      ends_within: 5m

  - case: every witness must confirm after five minutes
    table:
      - row: one of them times out
        answers: [{ ssh: can-reach, on: witness1, from: 3m, silent: true }]
      - row: one of them reports an error
        answers: [{ ssh: can-reach, on: witness1, from: 3m, exit_status: 3 }]
    expect: { outcome: escalated, path: [..., watch, confirm, is_it_confirmed, cannot_tell, stop_unseen, how_far_did_it_come, over], commands: [] }

  # ── The health of the secondary ──
  - case: an unhealthy secondary does not take over
    table:
      - row: partitions are under-replicated
        answers: [{ kafka: { under_replicated: 4, offline: 0, lag_seconds: 12 }, on: [kafka3, kafka4] }]
    expect:
      outcome: escalated
      path: [..., assess_loss, assess_secondary, is_the_secondary_fit, unfit, stop_unfit, ..., tell_as_before, over]
      commands: &held [{ control1: /opt/failover/hold-automation }, { control1: /opt/failover/resume-automation }]

  - case: there are two control hosts
    cluster: { nodes: { control2: { roles: failover_control } } }
    expect: { outcome: escalated, path: [..., hold_automation, hand_over, give_up, how_far_did_it_come, over], commands: [] }

  # ── Choosing the approver ──
  - case: everything is mirrored, and the on-call engineer approves
    expect:
      outcome: succeeded
      path:
        [witnesses_look, look_at_primary, is_it_isolated, tell_suspicion, watch, confirm, is_it_confirmed, hold_automation,
         assess_loss, assess_secondary, is_the_secondary_fit, decide, ask_on_call, look_again, still_isolated, agreed, take_lock,
         fence_primary, fence_holds, stop_mirroring, promote_secondary, apply_offsets,
         switch_consumers, switch_share, watch_share, secondary_bears_it, switch_producers, canary, still_fenced,
         record, release_lock, announce, done, how_far_did_it_come, over]
      commands:
        - control1: /opt/failover/hold-automation
        - control1: /opt/failover/lock take rehearsal
        - control1: /opt/failover/fence us-east-1
        - mirror1: stop mirror_maker
        - control1: /opt/failover/promote us-west-2
        - control1: /opt/failover/offsets apply us-west-2
        - control1: /opt/failover/switch consumers us-west-2 100
        - control1: /opt/failover/switch producers us-west-2 100
        - control1: /opt/failover/record us-west-2 rehearsal
        - control1: /opt/failover/lock release rehearsal
      ends_after: 9m
      ends_within: 15m

  - case: records would be lost
    answers: [{ ssh: would-lose, exit_status: 1, stdout: about 18000 records }]
    table:
      - row: the CTO agrees
        expect: { outcome: succeeded, path: [..., decide, ask_cto, look_again, ..., done, how_far_did_it_come, over] }
      - row: the CTO denies
        people: { grace: { answer: deny } }
        expect: { outcome: escalated, path: [..., ask_cto, declined, stop_declined, ..., tell_as_before, over], commands: *held }
      - row: the CTO sleeps
        people: { grace: { answer: never } }
        expect: { outcome: escalated, path: [..., ask_cto, declined, stop_declined, ..., tell_as_before, over], commands: *held }

  - case: an unknown mirror lag counts as data loss
    answers: [{ kafka: { under_replicated: 0, offline: 0 }, on: [kafka3, kafka4] }]
    expect: { outcome: succeeded, path: [..., decide, ask_cto, look_again, ..., done, how_far_did_it_come, over] }

  - case: consumers are more than an hour behind
    answers: [{ kafka: { under_replicated: 0, offline: 0, lag_seconds: 5400 }, on: [kafka3, kafka4] }]
    table:
      - row: they are moved in three stages
        expect:
          outcome: succeeded
          path:
            [..., decide, ask_eng_vp, look_again, ..., switch_consumers,
             switch_share, watch_share, secondary_bears_it, switch_share, watch_share, secondary_bears_it,
             switch_share, watch_share, secondary_bears_it, switch_producers, ..., done, how_far_did_it_come, over]
          ends_after: 29m
      - row: the head of engineering denies
        people: { edsger: { answer: deny } }
        expect: { outcome: escalated, path: [..., ask_eng_vp, declined, stop_declined, ..., tell_as_before, over], commands: *held }
      - row: the head of engineering does not answer
        people: { edsger: { answer: never } }
        expect: { outcome: escalated, path: [..., ask_eng_vp, declined, stop_declined, ..., tell_as_before, over], commands: *held }
      - row: the secondary fails under the first stage
        timeline: [{ at: 15m, kill: kafka4 }]
        expect:
          outcome: escalated
          path: [..., switch_consumers, switch_share, watch_share, secondary_bears_it, stuck_between, how_far_did_it_come, tell_half_way]

  - case: the on-call engineer does not approve
    table:
      - row: denied
        people: { ada: { answer: deny } }
      - row: nobody answers
        people: { ada: { answer: never } }
    expect: { outcome: escalated, path: [..., decide, ask_on_call, declined, stop_declined, ..., tell_as_before, over], commands: *held }

  - case: the checks are repeated after the approval
    table:
      - row: the primary is back
        answers: [{ ssh: can-reach, from: 8m, exit_status: 0 }]
        expect: { outcome: not_needed, path: [..., look_again, still_isolated, tell_return, it_came_back, ..., tell_as_before, over] }
      - row: a witness times out
        answers: [{ ssh: can-reach, on: witness2, from: 8m, silent: true }]
        expect: { outcome: escalated, path: [..., look_again, still_isolated, cannot_tell, stop_unseen, ..., tell_as_before, over] }
      - row: a witness reports an error
        answers: [{ ssh: can-reach, on: witness2, from: 8m, exit_status: 3 }]
        expect: { outcome: escalated, path: [..., look_again, still_isolated, cannot_tell, stop_unseen, ..., tell_as_before, over] }
    expect: { commands: *held }

  # ── Failing commands ──
  - case: a command that fails or hangs escalates
    table:
      - row: the lock fails
        commands: [{ on: control1, step: take_lock, fails: always }]
        expect:
          path: [..., take_lock, hand_over, give_up, how_far_did_it_come, what_is_left, tell_what_is_left, over_with_something_left]
      - row: the lock hangs
        commands: [{ on: control1, step: take_lock, hangs: always }]
        expect:
          path: [..., take_lock, hand_over, give_up, how_far_did_it_come, what_is_left, tell_what_is_left, over_with_something_left]
      - row: suspending the automation fails
        commands: [{ on: control1, step: hold_automation, fails: always }]
        expect: { path: [..., hold_automation, hand_over, give_up, ..., tell_as_before, over] }
      - row: suspending the automation hangs
        commands: [{ on: control1, step: hold_automation, hangs: always }]
        expect: { path: [..., hold_automation, hand_over, give_up, ..., tell_as_before, over] }
      - row: the fence fails
        commands: [{ on: control1, step: fence_primary, fails: always }]
        expect: { path: [..., fence_primary, not_fenced, stop_unfenced, ..., tell_as_before, over] }
      - row: the fence hangs
        commands: [{ on: control1, step: fence_primary, hangs: always }]
        expect: { path: [..., fence_primary, not_fenced, stop_unfenced, ..., tell_as_before, over] }
      - row: the promotion fails
        commands: [{ on: control1, step: promote_secondary, fails: always }]
        expect: { path: [..., promote_secondary, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: the promotion hangs
        commands: [{ on: control1, step: promote_secondary, hangs: always }]
        expect: { path: [..., promote_secondary, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: applying the offsets fails
        commands: [{ on: control1, step: apply_offsets, fails: always }]
        expect: { path: [..., apply_offsets, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: applying the offsets hangs
        commands: [{ on: control1, step: apply_offsets, hangs: always }]
        expect: { path: [..., apply_offsets, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: switching producers fails
        commands: [{ on: control1, step: switch_producers, fails: always }]
        expect: { path: [..., switch_producers, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: switching producers hangs
        commands: [{ on: control1, step: switch_producers, hangs: always }]
        expect: { path: [..., switch_producers, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: recording the result fails
        commands: [{ on: control1, step: record, fails: always }]
        expect: { path: [..., record, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: recording the result hangs
        commands: [{ on: control1, step: record, hangs: always }]
        expect: { path: [..., record, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: releasing the lock fails
        commands: [{ on: control1, step: release_lock, fails: always }]
        expect: { path: [..., release_lock, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: releasing the lock hangs
        commands: [{ on: control1, step: release_lock, hangs: always }]
        expect: { path: [..., release_lock, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: stopping the mirror fails
        commands: [{ on: mirror1, step: stop_mirroring, fails: always }]
        expect: { path: [..., stop_mirroring, hand_over, give_up, ..., tell_as_before, over] }
      - row: switching consumers fails
        commands: [{ on: control1, step: switch_share, fails: always }]
        expect: { path: [..., switch_consumers, switch_share, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: stopping the mirror hangs
        commands: [{ on: mirror1, step: stop_mirroring, hangs: always }]
        expect: { path: [..., stop_mirroring, hand_over, give_up, ..., tell_as_before, over] }
      - row: switching consumers hangs
        commands: [{ on: control1, step: switch_share, hangs: always }]
        expect: { path: [..., switch_consumers, switch_share, stuck_between, how_far_did_it_come, tell_half_way] }
    expect: { outcome: escalated, notices: [..., { to: oncall, severity: critical }, ...] }

  - case: a command is in doubt
    table:
      - row: taking the lock
        commands: [{ on: control1, step: take_lock, doubtful: always }]
        answers: [{ ssh: [lock, held], from: 1s, silent: true }]
        expect: { path: [..., take_lock, hand_over, give_up, ..., tell_what_is_left, over_with_something_left] }
      - row: fencing
        commands: [{ on: control1, step: fence_primary, doubtful: always }]
        answers: [{ ssh: is-fenced, from: 1s, silent: true }]
        expect: { path: [..., fence_primary, not_fenced, stop_unfenced, ..., tell_as_before, over] }
      - row: stopping the mirror
        commands: [{ on: mirror1, step: stop_mirroring, doubtful: always }]
        answers: [{ ssh: mirroring-stopped, from: 1s, silent: true }]
        expect: { path: [..., stop_mirroring, hand_over, give_up, ..., tell_as_before, over] }
      - row: promoting
        commands: [{ on: control1, step: promote_secondary, doubtful: always }]
        answers: [{ ssh: is-promoted, from: 1s, silent: true }]
        expect: { path: [..., promote_secondary, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: applying the offsets
        commands: [{ on: control1, step: apply_offsets, doubtful: always }]
        answers: [{ ssh: [offsets, applied], from: 1s, silent: true }]
        expect: { path: [..., apply_offsets, stuck_between, how_far_did_it_come, tell_half_way] }
    expect: { outcome: escalated }

  # ── Rollback ──
  - case: the mirror does not stop, and everything is rolled back
    commands: [{ on: mirror1, step: stop_mirroring, fails: always }]
    expect:
      outcome: escalated
      commands:
        - control1: /opt/failover/hold-automation
        - control1: /opt/failover/lock take rehearsal
        - control1: /opt/failover/fence us-east-1
        - mirror1: stop mirror_maker
        - control1: /opt/failover/unfence us-east-1
        - mirror1: start mirror_maker
        - control1: /opt/failover/resume-automation
        - control1: /opt/failover/lock release rehearsal
      notices: [..., { severity: critical, says: The failover stopped }, { severity: warning, says: everything was rolled back }]

  - case: the rollback is incomplete
    commands: [{ on: mirror1, step: stop_mirroring, fails: always }]
    table:
      - row: unfencing the primary fails
        commands: [{ on: control1, step: unfence_primary, fails: always }]
        expect: { notices: [..., { severity: critical, says: "us-east-1 may be fenced, so that no datacenter accepts writes" }] }
      - row: unfencing the primary hangs
        commands: [{ on: control1, step: unfence_primary, hangs: always }]
        expect: { notices: [..., { severity: critical, says: "us-east-1 may be fenced, so that no datacenter accepts writes" }] }
      - row: starting the mirror fails
        commands: [{ on: mirror1, step: mirror_again, fails: always }]
        expect: { notices: [..., { severity: critical, says: the mirror is stopped }] }
      - row: starting the mirror hangs
        commands: [{ on: mirror1, step: mirror_again, hangs: always }]
        expect: { notices: [..., { severity: critical, says: the mirror is stopped }] }
      - row: resuming the automation fails
        commands: [{ on: control1, step: resume_automation, fails: always }]
        expect: { notices: [..., { severity: critical, says: other automation is suspended }] }
      - row: resuming the automation hangs
        commands: [{ on: control1, step: resume_automation, hangs: always }]
        expect: { notices: [..., { severity: critical, says: other automation is suspended }] }
      - row: releasing the lock fails
        commands: [{ on: control1, step: give_lock_back, fails: always }]
        expect: { notices: [..., { severity: critical, says: /opt/failover/lock release rehearsal }] }
      - row: releasing the lock hangs
        commands: [{ on: control1, step: give_lock_back, hangs: always }]
        expect: { notices: [..., { severity: critical, says: /opt/failover/lock release rehearsal }] }
      - row: unfencing the primary is in doubt
        commands: [{ on: control1, step: unfence_primary, doubtful: always }]
      - row: starting the mirror is in doubt
        commands: [{ on: mirror1, step: mirror_again, doubtful: always }]
      - row: resuming the automation is in doubt
        commands: [{ on: control1, step: resume_automation, doubtful: always }]
      - row: releasing the lock is in doubt
        commands: [{ on: control1, step: give_lock_back, doubtful: always }]
    expect: { outcome: escalated, path: [..., what_is_left, tell_what_is_left, over_with_something_left] }

  - case: after the promotion, the notification lists the completed steps
    commands: [{ on: control1, step: switch_producers, fails: always }]
    expect:
      outcome: escalated
      notices: [..., { to: oncall, severity: critical, says: "switch consumers (succeeded), switch producers (failed), canary (not started)" }]

  - case: a failed validation escalates
    table:
      - row: the fence does not hold
        answers: [{ ssh: is-fenced, from: 10m13s, exit_status: 1 }]
        expect: { path: [..., fence_primary, fence_holds, not_fenced, stop_unfenced, ..., tell_as_before, over] }
      - row: the test record does not arrive
        answers: [{ ssh: canary, exit_status: 1 }]
        expect: { path: [..., canary, stuck_between, how_far_did_it_come, tell_half_way] }
      - row: the fence is open at the end
        answers: [{ ssh: is-fenced, from: 10m25s, exit_status: 1 }]
        expect:
          path: [..., canary, still_fenced, stuck_between, how_far_did_it_come, tell_half_way]
          notices: [..., { severity: critical, says: us-east-1 MAY ALSO ACCEPT WRITES }]
      - row: a broker of the secondary fails before the promotion
        timeline: [{ at: 10m10s, kill: kafka4 }]
        expect: { path: [..., stop_mirroring, promote_secondary, hand_over, give_up, ..., tell_as_before, over] }
    expect: { outcome: escalated }

  - case: with one more dead host, the secondary does not take over
    timeline: [{ at: 1s, cut: kafka4 }]
    expect: { outcome: escalated, path: [..., unfit, ...], notices: [..., kafka4, ...] }

cannot_be_walked:
  - { step: how_far_did_it_come, on: [otherwise, if_unknown], because: the outcome of a step is always known }
  - { step: switch_consumers, on: skipped, because: its list is a constant }
