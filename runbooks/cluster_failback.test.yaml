# yaml-language-server: $schema=../schemas/test.schema.json
tests: cluster_failback.yaml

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
  answers:
    # The simulated coordinator keeps no state, so it always names this run as the holder of the lock.
    - http: /v3/kv/range
      body: '{"header": {"revision": "7"}, "kvs": [{"key": "c2VsZmhlYWwvZmFpbG92ZXIvbG9jaw==", "value": "cmVoZWFyc2Fs", "mod_revision": "7"}]}'
    - { http: /v3/kv/txn, body: '{"succeeded": true}' }
    - { ssh: "true" }
    - { ssh: can-fence }
    - { ssh: can-switch }
    - { ssh: can-reach }
    - { ssh: [is-fenced, east] }
    - { ssh: [is-fenced, east], from: 2m, exit_status: 1 }
    - { ssh: [is-fenced, west] }
    - { mirror: west }
    - { mirror: east }

cases:
  - case: the secondary is fenced and drained before the primary is opened
    expect: { outcome: succeeded, path: [..., fence_secondary, ..., drain, ..., open_primary, ..., done, ...] }

  - case: the decision matrix adds an approver
    table:
      - row: the last records are not copied
        answers: [{ mirror: west, from: 1s, lag_records: 7 }]
        parameters: { drain_time: 20s }
        expect: { path: [..., drain, is_loss_known, ask_cto, lock_for_mirror, ...] }
      - row: consumers are more than an hour behind
        answers: [{ mirror: west, from: 1s, consumer_lag_seconds: 3601 }]
        expect: { path: [..., ask_eng_vp, ..., "switch_clients[3]/write_key", ...], ends_after: 30m }
    expect: { outcome: succeeded }

  - case: nothing starts without every precondition
    table:
      - row: a witness does not reach the primary
        answers: [{ ssh: can-reach, on: witness1, from: 1s, exit_status: 1 }]
      - row: the primary is not fenced
        answers: [{ ssh: [is-fenced, east], from: 1s, exit_status: 1 }]
      - row: the forward mirror is unreachable
        timeline: [{ at: 1s, cut: west_mirror }]
      - row: a broker of the primary is down
        timeline: [{ at: 1s, kill: east1 }]
      - row: topics keep their names
        settings: { mirror_policy: identity }
      - row: an approver denies
        people: { vera: { answer: deny } }
      - row: an approver does not answer
        people: { vera: { answer: never } }
      - row: the lock cannot be taken
        answers: [{ http: /v3/kv/range, from: 130s, status: 503 }]
      - row: the response to taking the lock is lost
        answers:
          - { http: /v3/kv/range, from: 130s, status: 503 }
          - { http: /v3/kv/range, from: 140s, body: '{"header": {"revision": "8"}}' }
        expect: { path: [..., give_lock_back, ..., tell_rolled_back, ...] }
    expect: { outcome: escalated, avoids: [copy_back] }

  - case: a failure before the primary is opened is rolled back
    answers: [{ ssh: [is-fenced, west], from: 202s, exit_status: 1 }]
    table:
      - row: the mirror does not start
        commands: [{ step: start_service, fails: always }]
      - row: the copy does not catch up
        parameters: { copy_time: 20s }
        answers: [{ mirror: west, from: 1s, lag_records: 5000 }]
      - row: the second approval is denied
        people: { mary: { roles: on_call, answer: deny, after: { min: 10s, max: 3m } } }
        seed: 11                            # in time for only one of the two approvals
        expect: { path: [..., may_producers_stop, no_failback, ...] }
      - row: the second approval times out
        people: { vera: { after: { min: 1m, max: 14h } } }
        until: 30h
        seed: 55                           # in time for only one of the two approvals
        expect: { path: [..., may_producers_stop, no_failback, ...] }
      - row: the primary fails during the approval
        timeline: [{ at: 140s, kill: east1 }]
      - row: the fence is not confirmed
        answers: [{ ssh: [is-fenced, west], from: 1s, exit_status: 1 }]
      - row: the loss of the last record is denied
        answers: [{ mirror: west, from: 1s, lag_records: 1 }]
        parameters: { drain_time: 20s }
        people: { cleo: { answer: deny } }
        expect: { path: [..., ask_cto, no_failback, ...] }
      - row: the loss of the last record is not approved in time
        answers: [{ mirror: west, from: 1s, lag_records: 1 }]
        parameters: { drain_time: 20s }
        people: { cleo: { answer: never } }
        expect: { path: [..., ask_cto, no_failback, ...] }
      - row: the mirror dies before the last record
        answers: [{ mirror: west, from: 190s, state: stopped }]
        parameters: { drain_time: 20s }
        expect: { path: [..., is_loss_known, no_failback, ...] }
      - row: the mirror cannot be probed before the last record
        answers: [{ mirror: west, from: 190s, silent: true }]
        parameters: { drain_time: 20s }
        expect: { path: [..., is_loss_known, no_failback, ...] }
      - row: the stages are denied
        answers: [{ mirror: west, from: 1s, consumer_lag_seconds: 3601 }]
        people: { mary: { roles: on_call, after: 1m }, vera: { answer: deny, after: 2m } }
        expect: { path: [..., ask_eng_vp, no_failback, ...] }
      - row: the stages are not approved in time
        answers: [{ mirror: west, from: 1s, consumer_lag_seconds: 3601 }]
        people: { mary: { roles: on_call, after: 1m }, vera: { answer: never } }
        expect: { path: [..., ask_eng_vp, no_failback, ...] }
      - row: apply_offsets fails
        commands: [{ step: apply_offsets, fails: always }]
        expect: { path: [..., apply_offsets, no_failback, ...] }
      - row: apply_offsets hangs
        commands: [{ step: apply_offsets, hangs: always }]
        expect: { path: [..., apply_offsets, no_failback, ...] }
      - row: apply_offsets is in doubt
        commands: [{ step: apply_offsets, doubtful: always }]
        expect: { path: [..., apply_offsets, no_failback, ...] }
    expect: { outcome: escalated, avoids: [open_primary], notices: [..., was rolled back] }

  - case: a rollback that cannot be completed is reported
    table:
      - row: the coordinator fails at lock_for_fence
        answers: [{ http: /v3/kv/range, from: 196s, status: 503 }]
        expect: { avoids: [unfence_secondary] }
      - row: the coordinator fails at lock_for_mirror
        answers: [{ http: /v3/kv/range, from: 206s, status: 503 }]
        expect: { avoids: [unfence_secondary] }
      - row: the coordinator fails at lock_for_offsets
        answers: [{ http: /v3/kv/range, from: 210s, status: 503 }]
        expect: { avoids: [unfence_secondary] }
      - row: the coordinator fails at lock_for_opening
        answers: [{ http: /v3/kv/range, from: 214s, status: 503 }]
        expect: { avoids: [unfence_secondary] }
      - row: the fence stays
        commands: [{ step: apply_offsets, fails: always }]
      - row: the mirror does not stop
        answers: [{ ssh: [is-fenced, west], from: 202s, exit_status: 1 }]
        commands: [{ step: stop_service, fails: always }]
    expect: { outcome: escalated, notices: [..., the rollback is incomplete] }

  - case: a failure after the primary is opened keeps the fence and the lock
    table:
      - row: the primary stays fenced
        answers: [{ ssh: [is-fenced, east], from: 201s }]
      - row: the key cannot be written
        answers: [{ http: /v3/kv/range, from: 219s, status: 503 }]
      - row: the clients cannot be moved
        commands: [{ step: run_program, fails: always }]
      - row: canary fails
        commands: [{ step: canary, fails: always }]
        expect: { path: [..., canary, halfway, ...] }
      - row: canary hangs
        commands: [{ step: canary, hangs: always }]
        expect: { path: [..., canary, halfway, ...] }
      - row: canary is in doubt
        commands: [{ step: canary, doubtful: always }]
        expect: { path: [..., canary, halfway, ...] }
      - row: the active datacenter cannot be recorded
        answers: [{ http: /v3/kv/range, from: 233s, status: 503 }]
      - row: the forward mirror does not start
        commands: [{ on: west_mirror, fails: always }]
      - row: the secondary does not follow
        answers: [{ mirror: east, from: 1s, state: stopped }]
      - row: the lock cannot be released
        answers: [{ http: /v3/kv/range, from: 840s, status: 503 }]
    expect: { outcome: escalated, avoids: [unfence_secondary, give_lock_back], notices: [..., stopped halfway] }

cannot_be_walked:
  - { step: is_it_ready, on: if_unknown, because: the outcome of a step is always known }
  - { step: how_far, on: if_unknown, because: the outcome of a step is always known }
  - { step: how_to_move, on: if_unknown, because: a scenario cannot give a mirror whose state is known and whose consumer lag is not }
  - { step: catch_up, on: refused, because: a cluster without brokers is refused before the run starts }
  - { step: both_serve, on: refused, because: a cluster without brokers is refused before the run starts }
  - { step: drain, on: refused, because: a cluster without brokers is refused before the run starts }
  - { step: secondary_follows, on: refused, because: a cluster without brokers is refused before the run starts }
  - { step: switch_clients, on: skipped, because: its list is never empty }
  - { step: tell_failure, on: told, because: every failure has a route; only the deadline of the run leads here }
