# yaml-language-server: $schema=../schemas/test.schema.json
tests: multi_dc_failback.yaml

# The run starts at 1m, copies back just after 2m, and fences the secondary just after 3m.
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
  settings: { switch_method: program }
  durations: { command: 2s, probe: 1s, notice: 1s }
  start: { at: 1m }
  parameters: { primary: east, secondary: west, copy_time: 20m }
  people:
    ada: { roles: on_call, after: 1m }
    cleo: { roles: cto, after: 1m }
    vera: { roles: eng_vp, after: 1m }
  answers:
    - { ssh: "true" }
    - { ssh: can-fence }
    - { ssh: can-switch }
    - { ssh: can-reach }
    - { ssh: [is-fenced, east] }
    - { ssh: [is-fenced, east], from: 2m, exit_status: 1 }
    - { ssh: [is-fenced, west] }
    - { failover: west, caught_up: true }
    - { failover: east, caught_up: true }
    - { takeover: east, resumed: true }

cases:
  - case: the commands come in this order
    expect:
      outcome: succeeded
      reason: east is the primary again
      commands:
        - { engine: selfheal failover lock west }
        - { west_mirror: stop mirror_maker }
        - { engine: selfheal failover position-mirror west east }
        - { east_mirror: start mirror_maker }
        - ...
        - { east_mirror: stop mirror_maker }
        - { engine: selfheal failover hand-over west east }
        - ...
        - { control: /opt/failover/switch producers east 100 }
        - { engine: selfheal kafka canary east1 }
        - { engine: selfheal failover record east }
        - { engine: selfheal failover position-mirror east west }
        - { west_mirror: start mirror_maker }
        - { engine: selfheal failover record-success east }
        - { engine: selfheal failover unlock }

  - case: a switchover is the same move in the other direction
    parameters: { to: west }
    answers:
      - { failover: east, from: 1s, caught_up: true, first_move: true, mirrored: true }
      - { ssh: [is-fenced, east], from: 2m30s }
      - { ssh: [is-fenced, west], from: 1s, exit_status: 1 }
      - { takeover: west, resumed: true }
    table:
      - row: it succeeds
        expect:
          outcome: succeeded
          commands:
            - { engine: selfheal failover lock east }
            - ...
            - { west_mirror: stop mirror_maker }
            - { engine: selfheal failover hand-over east west }
            - ...
            - { engine: selfheal failover position-mirror west east }
            - { east_mirror: start mirror_maker }
            - ...
      - row: a rollback starts the mirror again
        commands: [{ step: apply_offsets, fails: always }]
        expect: { outcome: escalated, commands: [..., { west_mirror: start mirror_maker }, { engine: selfheal failover unlock }] }
      - row: or reports that it cannot
        commands: [{ step: apply_offsets, fails: always }]
        timeline: [{ at: 3m28s, cut: west_mirror }]
        expect: { outcome: escalated, notices: [..., "The rollback is incomplete: the mirror", ...] }

  - case: a success that cannot be recorded is still a success
    table:
      - { row: it fails, commands: [{ step: record_success, fails: always }] }
      - { row: it hangs, commands: [{ step: record_success, hangs: always }] }
    expect: { outcome: succeeded }

  - case: producers are not paused before every group has a checkpoint
    answers: [&unready { failover: west, from: 1s, caught_up: true, groups_without_checkpoint: [billing] }]
    table:
      - { row: it arrives, answers: [{ failover: west, from: 10m, caught_up: true }], expect: { outcome: succeeded, ends_after: 10m } }
      - { row: it never does, expect: { outcome: escalated, avoids: [fence_secondary] } }

  - case: consumers that are more than an hour behind move in stages
    answers: [{ failover: west, from: 1s, consumer_lag_seconds: 3601 }]
    table:
      - { row: vera approves, expect: { outcome: succeeded, ends_after: 20m } }
      - row: she approves only the start
        people: { vera: { answer: deny, after: 90s }, alan: { roles: on_call, after: 1m } }
        expect: { outcome: escalated, path: [..., ask_eng_vp, ...], avoids: [fence_secondary] }
      - row: she does not answer
        people: { vera: { answer: never }, alan: { roles: on_call, after: 1m } }
        expect: { outcome: escalated, path: [..., ask_eng_vp, ...], avoids: [fence_secondary] }

  - case: nothing changes unless the checks pass and two people approve
    table:
      - { row: the cluster is unknown, parameters: { to: north } }
      - { row: the primary is active, answers: [{ failover: west, from: 1s, obstacles: [west is not active.] }] }
      - { row: the clusters cannot be compared, answers: [{ failover: west, from: 1s, silent: true }] }
      - { row: a witness does not reach the primary, answers: [{ ssh: can-reach, on: witness2, from: 1s, exit_status: 1 }] }
      - { row: the primary is not fenced, answers: [{ ssh: [is-fenced, east], from: 1s, exit_status: 1 }] }
      - { row: the secondary cannot be fenced, answers: [{ ssh: can-fence, from: 1s, exit_status: 2 }] }
      - { row: the mirror forward is down, timeline: [{ at: 1s, cut: west_mirror }] }
      - { row: the clients' program is missing, answers: [{ ssh: can-switch, from: 1s, exit_status: 1 }] }
      - { row: vera denies, people: { vera: { answer: deny } } }
      - { row: vera does not answer, people: { vera: { answer: never } } }
    expect: { outcome: escalated, commands: [] }

  - case: a run that stops before the fence frees the lock
    table:
      - { row: the lock cannot be taken, commands: [{ step: take_lock, fails: always }] }
      - { row: taking it hangs, commands: [{ step: take_lock, hangs: always }] }
      - { row: the old mirror does not stop, commands: [{ on: west_mirror, fails: always }], expect: { avoids: [copy_back] } }
      - { row: a group falls behind during the approval, answers: [{ failover: west, from: 3m, skips_covered: false }] }
      - { row: the mirror cannot be positioned, commands: [{ step: position_mirror_back, fails: always }] }
      - { row: positioning it hangs, commands: [{ step: position_mirror_back, hangs: always }] }
      - { row: it neither starts nor stops, commands: [{ on: east_mirror, fails: always }] }
      - row: the second approval is denied
        people: { mary: { roles: on_call, answer: deny, after: { min: 10s, max: 3m } } }
        seed: 11                           # in time for only one of the two approvals
      - row: the second approval times out
        people: { vera: { after: { min: 1m, max: 14h } } }
        until: 30h
        seed: 55                           # likewise
      - { row: it falls behind during the approval, answers: [{ failover: west, from: 3m, caught_up: false }] }
    expect: { outcome: escalated, avoids: [fence_secondary], commands: [..., { engine: selfheal failover unlock }] }

  - case: a lock that cannot be released is reported
    answers: [*unready]
    table:
      - { row: it fails, commands: [{ step: give_lock_back, fails: always }] }
      - { row: it hangs, commands: [{ step: give_lock_back, hangs: always }] }
    expect: { outcome: escalated }

  - case: only the role cto can give up the last records
    answers: [&stuck { failover: west, from: 1s, caught_up: true, missing_records: 7 }]
    expect: { outcome: succeeded, path: [..., drain, ..., ask_cto, ...] }

  - case: a run that stops before the primary is opened is rolled back
    answers: [{ ssh: [is-fenced, west], from: 3m33s, exit_status: 1 }]
    table:
      - { row: cleo denies the loss, answers: [*stuck], people: { cleo: { answer: deny } } }
      - { row: cleo does not answer, answers: [*stuck], people: { cleo: { answer: never } } }
      - row: a group has no checkpoint
        answers: [*stuck, { failover: west, from: 4m, missing_records: 7, groups_without_checkpoint: [billing] }]
        expect: { avoids: [ask_cto] }
      - { row: a client writes behind the fence, answers: [{ failover: west, from: 3m29s, caught_up: true, missing_records: 1 }] }
      - row: it does so during the handover
        answers: [{ failover: west, from: 3m31s, caught_up: true, missing_records: 1 }]
        expect: { path: [..., apply_offsets, nothing_followed, ...] }
      - { row: the offsets cannot be set, commands: [{ step: apply_offsets, fails: always }] }
      - { row: setting them hangs, commands: [{ step: apply_offsets, hangs: always }] }
    expect:
      outcome: escalated
      commands: [..., { east_mirror: stop mirror_maker }, { engine: selfheal failover unlock }]
      notices: [..., was rolled back, ...]

  - case: a group that exceeds its bound behind the fence needs another approval within two minutes
    table:
      - row: it is given
        answers: [{ failover: west, from: 3m25s, skips_covered: false }]
        expect: { outcome: succeeded, ends_after: 3m }
      - row: it is denied
        people: { mary: { roles: on_call, answer: deny, after: { min: 10s, max: 3m } } }
        seed: 7                            # in time for only the last approval
        answers: [{ failover: west, from: 3m25s, skips_covered: false }]
        expect: { outcome: escalated, path: [..., may_groups_skip, ...], avoids: [apply_offsets] }
      - row: it comes too late
        people: { vera: { after: 3m } }
        answers: [{ failover: west, from: 7m25s, skips_covered: false }, { ssh: [is-fenced, west], from: 8m, exit_status: 1 }]
        expect: { outcome: escalated, ends_within: 9m, notices: [..., was rolled back, ...] }

  - case: a rollback that cannot be completed is reported
    table:
      - { row: the fence can be neither installed nor removed, commands: [{ on: router, fails: always }] }
      - { row: the mirror back does not stop, commands: [{ step: stop_service, on: east_mirror, fails: always }] }
    expect: { outcome: escalated, notices: [..., The rollback is incomplete, ...] }

  - case: a failure after the primary is opened keeps the fence and the lock
    table:
      - { row: the primary stays fenced, answers: [{ ssh: [is-fenced, east], from: 3m }] }
      - { row: a key cannot be written, commands: [{ step: write_key, fails: always }] }
      - { row: writing a key hangs, commands: [{ step: write_key, hangs: always }] }
      - { row: the clients cannot be moved, commands: [{ step: run_program, fails: always }] }
      - { row: the canary is refused, commands: [{ step: canary, fails: always }] }
      - { row: the canary hangs, commands: [{ step: canary, hangs: always }] }
      - { row: the active cluster cannot be recorded, commands: [{ step: record, fails: always }] }
      - { row: recording it hangs, commands: [{ step: record, hangs: always }] }
      - row: the mirror back runs again
        answers: [{ takeover: east, from: 1s, resumed: true, mirror_running: true }]
        expect: { avoids: [mirror_forward] }
      - { row: the mirror cannot be positioned, commands: [{ step: position_mirror_forward, fails: always }] }
      - { row: positioning it hangs, commands: [{ step: position_mirror_forward, hangs: always }] }
      - { row: it does not start, commands: [{ on: west_mirror, do: start, fails: always }] }
      - { row: the lock cannot be released, commands: [{ step: release_lock, fails: always }] }
      - { row: releasing it hangs, commands: [{ step: release_lock, hangs: always }] }
    expect: { outcome: escalated, avoids: [unfence_secondary, give_lock_back], reason: keeps the lock }

  - case: a retry after the handover goes only forward
    answers: [{ failover: west, from: 1s, handed_over: true, caught_up: false, missing_records: 5 }]
    table:
      - { row: the primary is open, expect: { outcome: succeeded } }
      - { row: it is denied, people: { ada: { answer: deny }, vera: { answer: deny } }, expect: { outcome: escalated, reason: Still unfinished } }
      - { row: no one answers, people: { ada: { answer: never }, vera: { answer: never } }, expect: { outcome: escalated } }
      - { row: the fence is gone, answers: [{ ssh: [is-fenced, west], from: 1s, exit_status: 1 }], expect: { outcome: escalated, commands: [engine: selfheal failover lock west] } }
    expect: { avoids: [is_fenced/inspect, unfence_secondary, give_lock_back] }

  - case: it is no success unless the applications work and the mirror follows
    table:
      - { row: a group has not resumed, answers: [{ takeover: east, from: 1s, resumed: false }], expect: { reason: "have not resumed: billing" } }
      - { row: the mirror stays behind, answers: [{ failover: east, from: 1s, caught_up: false }], expect: { reason: has not caught up } }
    expect: { outcome: escalated, commands: [..., { engine: selfheal failover unlock }] }

  - case: with one more dead host, a mirror that cannot be reached is named
    timeline: [{ at: 1s, cut: east_mirror }]
    expect: { outcome: escalated, commands: [], reason: east_mirror }

cannot_be_walked:
  - { step: ask_eng_vp, on: refused, because: a mirror counts as caught up only if the consumers' lag is known }
  - { step: is_fenced, on: refused, because: &known the probe has either all results or an obstacle }
  - { step: may_we_begin, on: refused, because: *known }
  - { step: may_we_finish, on: refused, because: *known }
  - { step: copy_back, on: refused, because: *known }
  - { step: stop_old_mirror, on: refused, because: *known }
  - { step: may_groups_skip, on: refused, because: *known }
  - { step: stop_mirror, on: refused, because: *known }
  - { step: check_site, on: failed, because: it handles the failures of its steps }
