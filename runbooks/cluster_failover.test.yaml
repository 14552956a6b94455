# yaml-language-server: $schema=../schemas/test.schema.json
tests: cluster_failover.yaml

# A time in seconds is the moment at which the first case enters the step that is meant to fail.
given:
  cluster:
    brokers: { east1: { datacenter: east }, west1: { datacenter: west } }
    nodes:
      east_mirror: { roles: mirror, service: mirror_maker, datacenter: east }
      west_mirror: { roles: mirror, service: mirror_maker, datacenter: west }
      witness1: { roles: witness }
      witness2: { roles: witness }
      router: { roles: fence }
      control: { roles: failover_control }
  settings: { coordination_service: etcd, switch_method: program }
  durations: { command: 2s, probe: 1s, notice: 1s }
  start: { at: 1m }
  parameters: { primary: east, secondary: west }
  people:
    ada: { roles: on_call, after: 1m }
    cleo: { roles: cto, after: 1m }
    vera: { roles: eng_vp, after: 1m }
  timeline: [{ at: 30s, cut: east1 }]
  answers:
    # The simulated coordinator keeps no state, so it always names this run as the holder of the lock.
    - http: /v3/kv/range
      body: '{"header": {"revision": "7"}, "kvs": [{"key": "c2VsZmhlYWwvZmFpbG92ZXIvbG9jaw==", "value": "cmVoZWFyc2Fs", "mod_revision": "7"}]}'
    - { http: /v3/kv/txn, body: '{"succeeded": true}' }
    - { ssh: "true" }
    - { ssh: can-fence }
    - { ssh: can-switch }
    - { ssh: can-reach, exit_status: 1 }
    - { ssh: [is-fenced, east] }
    - { ssh: [is-fenced, west], exit_status: 1 }
    - { mirror: east, state: stalled, records_per_second: 0 }

cases:
  - case: the loss of an isolated primary is unknown, so the role cto approves
    table:
      - { row: the mirror copied nothing lately }
      - { row: heartbeats are current, answers: [{ mirror: east, from: 1s, state: current, records_per_second: 0 }] }
      - { row: the site tolerates any loss and knows its peak rate, settings: { tolerated_loss: 1000000000, peak_write_rate: 1 } }
      - { row: the mirror is dead, answers: [{ mirror: east, from: 1s, state: stopped }] }
    expect:
      outcome: succeeded
      path: [..., ask_cto, ..., done, ...]
      avoids: [ask_on_call, ask_eng_vp]
      ends_after: 5m

  - case: the trigger starts it after five minutes, and the run does not wait again
    start: on_trigger
    watch: { ask: { from: [role:on_call] } }
    expect: { outcome: succeeded, avoids: [tell_suspicion], ends_within: 5m }

  - case: a partition of under five minutes starts no run and asks for no approval
    start: on_trigger
    watch: { ask: { from: [role:on_call] } }
    timeline: [{ at: 5m20s, heal: east1 }]
    until: 30m
    expect: { outcome: not_started }

  # With these settings, the limit is the 20 records behind plus 1 for each second until the fence.
  - case: a fence that comes too late for the approved loss needs another approval
    people: { ada: { after: 6m }, cleo: { after: 6m } }
    settings: { peak_write_rate: 1 }
    table:
      - row: the loss is still tolerated
        settings: { tolerated_loss: 1000 }
        answers: &compared [{ mirror: east, from: 1s, state: current, lag_records: 20 }]
        expect: { path: [..., ask_on_call, ..., ask_on_call_again, lock_for_mirror, ...] }
      - row: the loss is no longer tolerated
        settings: { tolerated_loss: 320 }
        answers: *compared
        expect: { path: [..., ask_on_call, ..., ask_cto_again, lock_for_mirror, ...] }
      - row: the loss is unknown
        settings: { tolerated_loss: 1000 }
        expect: { path: [..., ask_cto, ..., ask_cto_again, lock_for_mirror, ...] }
    expect: { outcome: succeeded }

  - case: a larger loss that is not approved is rolled back
    settings: { fence_within: 30s, tolerated_loss: 50, peak_write_rate: 1 }
    answers: [{ ssh: [is-fenced, east], from: 453s, exit_status: 1 }]
    table:
      - row: cleo denies
        people: { cleo: { answer: deny } }
        answers: *compared
        expect: { path: [..., ask_cto_again, no_failover, ...] }
      - row: cleo does not answer
        people: { cleo: { answer: never } }
        answers: *compared
        expect: { path: [..., ask_cto_again, no_failover, ...] }
      - row: ada denies
        people: { ada: { answer: deny } }
        settings: { tolerated_loss: 1000 }
        answers: &lagging [{ mirror: east, from: 1s, state: current, lag_records: 20, consumer_lag_seconds: 3601 }]
        expect: { path: [..., ask_on_call_again, no_failover, ...] }
      - row: ada does not answer
        people: { ada: { answer: never } }
        settings: { tolerated_loss: 1000 }
        answers: *lagging
        expect: { path: [..., ask_on_call_again, no_failover, ...] }
    expect: { outcome: escalated, avoids: [stop_mirroring], notices: [..., was rolled back] }

  - case: the decision matrix chooses the approver
    table:
      - row: the measured limit is tolerated
        settings: { tolerated_loss: 320, peak_write_rate: 1 }
        answers: *compared
        expect: { path: [..., ask_on_call, ...], avoids: [ask_cto] }
      - row: the loss may exceed the tolerance before the fence
        settings: { tolerated_loss: 319, peak_write_rate: 1 }
        answers: *compared
        expect: { path: [..., ask_cto, ...] }
      - row: a measured lag is no limit without the peak rate
        settings: { tolerated_loss: 320 }
        answers: *compared
        expect: { path: [..., ask_cto, ...] }
      - row: a loss takes precedence over the consumer lag
        answers: [{ mirror: east, from: 1s, state: stalled, records_per_second: 1, consumer_lag_seconds: 3601 }]
        expect: { path: [..., ask_cto, ...], avoids: [ask_eng_vp], ends_within: 15m }
      - row: consumers are more than an hour behind, and the limit is tolerated
        settings: { tolerated_loss: 320, peak_write_rate: 1 }
        answers: *lagging
        expect: { path: [..., ask_eng_vp, ..., "switch_clients[3]/write_key", ...], avoids: [ask_cto], ends_after: 25m }
      - row: consumers are more than an hour behind, and the loss is unknown
        answers: &idle [{ mirror: east, from: 1s, state: stalled, records_per_second: 0, consumer_lag_seconds: 3601 }]
        expect: { path: [..., ask_cto, ..., ask_eng_vp, ..., "switch_clients[3]/write_key", ...], ends_after: 25m }
      - row: topics keep their names
        settings: { mirror_policy: identity }
        expect: { path: [..., assess_identity, name_result, ...] }
    expect: { outcome: succeeded }

  - case: a healthy primary gets a readiness check
    timeline: [{ at: 31s, heal: east1 }]
    answers: [{ ssh: can-reach, from: 1s }, { mirror: east, from: 1s, lag_records: 42 }]
    table:
      - row: all is ready
        expect: { outcome: not_needed, reason: "Data loss if it failed now: 42 records" }
      - row: the expected duration includes the actions
        settings: { restart_time: 1m }
        expect: { outcome: not_needed, reason: "Expected time without writes: 7m" }
      - row: the mirror is dead
        answers: [{ mirror: east, from: 2s, state: stopped }]
        expect: { outcome: escalated, reason: the data loss is unknown }
      - row: a witness is unreachable
        timeline: [{ at: 1s, cut: witness2 }]
        expect: { outcome: escalated, reason: witness2 cannot be asked }
    expect: { avoids: [take_lock] }

  - case: a primary that a witness reaches is left alone
    table:
      - row: at the start
        answers: [{ ssh: can-reach, on: witness1, from: 1s }]
      - row: after a short partition
        answers: [{ ssh: can-reach, on: witness1, from: 3m }]
      - row: after the approval
        answers: [{ ssh: can-reach, on: witness1, from: 441s }]
    expect: { outcome: not_needed, avoids: [fence_primary] }

  - case: nothing is fenced without every precondition
    table:
      - row: a witness is silent at ask_witnesses
        answers: [{ ssh: can-reach, on: witness1, from: 70s, silent: true }]
        expect: { path: [..., no_failover, ...] }
      - row: a witness is silent at watch
        answers: [{ ssh: can-reach, on: witness1, from: 72s, silent: true }]
        expect: { path: [..., no_failover, ...] }
      - row: a witness is silent at confirm
        answers: [{ ssh: can-reach, on: witness1, from: 443s, silent: true }]
        expect: { path: [..., no_failover, ...] }
      - row: the coordinator is down
        answers: [{ http: /v3/kv/range, from: 373s, status: 503 }]
        expect: { path: [..., not_ready, ...] }
      - row: nothing is mirrored
        answers: [{ mirror: east, from: 1s, state: absent }]
        expect: { path: [..., not_ready, ...] }
      - row: a consumer group is active in the secondary
        answers: [{ mirror: east, from: 1s, state: stalled, active_groups: 1 }]
        expect: { path: [..., not_ready, ...] }
      - row: the mirror cannot be assessed
        answers: [{ mirror: east, from: 1s, silent: true }]
        expect: { path: [..., not_assessed, ...] }
      - row: ada denies
        people: { ada: { answer: deny } }
        settings: { tolerated_loss: 320, peak_write_rate: 1 }
        answers: *compared
        expect: { path: [..., ask_on_call, no_failover, ...] }
      - row: ada does not answer
        people: { ada: { answer: never } }
        settings: { tolerated_loss: 320, peak_write_rate: 1 }
        answers: *compared
        expect: { path: [..., ask_on_call, no_failover, ...] }
      - row: cleo denies
        people: { cleo: { answer: deny } }
        expect: { path: [..., ask_cto, no_failover, ...] }
      - row: cleo does not answer
        people: { cleo: { answer: never } }
        expect: { path: [..., ask_cto, no_failover, ...] }
      - row: vera denies
        people: { vera: { answer: deny } }
        answers: *idle
        expect: { path: [..., ask_eng_vp, no_failover, ...] }
      - row: vera does not answer
        people: { vera: { answer: never } }
        answers: *idle
        expect: { path: [..., ask_eng_vp, no_failover, ...] }
      - row: the lock cannot be taken
        answers: [{ http: /v3/kv/range, from: 441s, status: 503 }]
        expect: { path: [..., tell_incomplete, ...] }
      - row: the secondary fails during the approval
        timeline: [{ at: 441s, kill: west1 }]
        expect: { path: [..., secondary_serves, no_failover, ...] }
      - row: the lock cannot be checked
        answers: [{ http: /v3/kv/range, from: 446s, status: 503 }]
        expect: { path: [..., tell_incomplete, ...] }
    expect: { outcome: escalated, avoids: [fence_primary] }

  - case: a failure before the secondary is opened is rolled back
    answers: [{ ssh: [is-fenced, east], from: 453s, exit_status: 1 }]
    table:
      - row: the fence is not confirmed
        answers: [{ ssh: [is-fenced, east], from: 1s, exit_status: 1 }]
      - row: the mirror does not stop
        commands: [{ step: stop_service, fails: always }]
      - row: apply_offsets fails
        commands: [{ step: apply_offsets, fails: always }]
        expect: { path: [..., apply_offsets, no_failover, ...] }
      - row: apply_offsets hangs
        commands: [{ step: apply_offsets, hangs: always }]
        expect: { path: [..., apply_offsets, no_failover, ...] }
      - row: apply_offsets is in doubt
        commands: [{ step: apply_offsets, doubtful: always }]
        expect: { path: [..., apply_offsets, no_failover, ...] }
    expect: { outcome: escalated, avoids: [open_secondary], notices: [..., was rolled back] }

  - case: a rollback that cannot be completed is reported
    table:
      - row: the coordinator fails at lock_for_mirror
        answers: [{ http: /v3/kv/range, from: 451s, status: 503 }]
        expect: { avoids: [unfence_primary] }
      - row: the coordinator fails at lock_for_offsets
        answers: [{ http: /v3/kv/range, from: 455s, status: 503 }]
        expect: { avoids: [unfence_primary] }
      - row: the coordinator fails at lock_for_opening
        answers: [{ http: /v3/kv/range, from: 459s, status: 503 }]
        expect: { avoids: [unfence_primary] }
      - row: the fence stays
        commands: [{ step: apply_offsets, fails: always }]
      - row: the mirror does not start
        answers: [{ ssh: [is-fenced, east], from: 453s, exit_status: 1 }]
        commands: [{ on: west_mirror, fails: always }]
    expect: { outcome: escalated, notices: [..., the rollback is incomplete] }

  - case: a failure after the secondary is opened keeps the fence and the lock
    table:
      - row: the secondary stays fenced
        answers: [{ ssh: [is-fenced, west], from: 1s }]
      - row: the key cannot be written
        answers: [{ http: /v3/kv/range, from: 464s, status: 503 }]
      - row: the clients cannot be moved
        commands: [{ step: run_program, fails: always }]
      - row: the secondary fails
        timeline: [{ at: 468s, kill: west1 }]
      - row: canary fails
        commands: [{ step: canary, fails: always }]
        expect: { path: [..., canary, halfway, ...] }
      - row: canary hangs
        commands: [{ step: canary, hangs: always }]
        expect: { path: [..., canary, halfway, ...] }
      - row: canary is in doubt
        commands: [{ step: canary, doubtful: always }]
        expect: { path: [..., canary, halfway, ...] }
      - row: the fence is gone
        answers: [{ ssh: [is-fenced, east], from: 478s, exit_status: 1 }]
      - row: the active datacenter cannot be recorded
        answers: [{ http: /v3/kv/range, from: 481s, status: 503 }]
      - row: the lock cannot be released
        answers: [{ http: /v3/kv/range, from: 485s, status: 503 }]
    expect: { outcome: escalated, avoids: [unfence_primary, give_lock_back], notices: [..., stopped halfway] }

cannot_be_walked:
  - { step: is_it_isolated, on: if_unknown, because: the outcome of a step is always known }
  - { step: is_it_confirmed, on: if_unknown, because: the outcome of a step is always known }
  - { step: still_isolated, on: if_unknown, because: the outcome of a step is always known }
  - { step: how_far, on: if_unknown, because: the outcome of a step is always known }
  - { step: is_loss_approved, on: if_unknown, because: it reads only values that the run has computed }
  - { step: is_it_gradual, on: if_unknown, because: a scenario cannot give a mirror whose state is known and whose rate is not }
  - { step: is_it_serving, on: if_unknown, because: a broker without a problem always says whether it serves }
  - { step: assess, on: refused, because: a cluster without brokers is refused before the run starts }
  - { step: assess_identity, on: refused, because: a cluster without brokers is refused before the run starts }
  - { step: switch_clients, on: skipped, because: its list is never empty }
  - { step: tell_failure, on: told, because: every failure has a route; only the deadline of the run leads here }
