# yaml-language-server: $schema=../schemas/test.schema.json
tests: multi_dc_failover.yaml

# The run starts at 1m, asks for approval just after 6m, and has fenced the primary just after 7m.
given:
  cluster:
    brokers: { east1: { datacenter: east }, west1: { datacenter: west } }
    nodes:
      west_mirror: { roles: mirror, service: mirror_maker, datacenter: west }
      witness1: { roles: witness }
      witness2: { roles: witness }
      router: { roles: fence }
      control: { roles: failover_control }
  settings: { switch_method: program }
  durations: { command: 2s, probe: 1s, notice: 1s }
  start: { at: 1m }
  parameters: { primary: east, secondary: west }
  people:
    ada: { roles: on_call, after: 1m }
    cleo: { roles: cto, after: 1m }
    vera: { roles: eng_vp, after: 1m }
  timeline: [{ at: 30s, cut: east1 }]
  answers:
    - { ssh: "true" }
    - { ssh: can-fence }
    - { ssh: can-switch }
    - { ssh: can-reach, exit_status: 1 }
    - { ssh: [is-fenced, east] }
    - { ssh: [is-fenced, west], exit_status: 1 }
    - { failover: east, source_serving: false, tolerated: false, mirrored: true }
    - { takeover: west, resumed: true }

cases:
  - case: "example: the primary datacenter is isolated, and the CTO approves the failover"
    start: on_trigger
    watch: { ask: { from: [role:on_call] } }
    expect:
      outcome: succeeded
      path: [..., ask_cto, ..., fence_primary, ...]
      reason: west has taken over

  - case: the decision matrix chooses the approver
    table:
      - row: the loss is too large or unknown
        expect: { path: [..., ask_cto, ...], reason: west has taken over }
        people: { ada: { answer: deny }, vera: { answer: deny } }
      - row: the loss is tolerated
        answers: [&tolerated { failover: east, from: 1s, source_serving: false, tolerated: true, mirrored: true }]
        people: { cleo: { answer: deny }, vera: { answer: deny } }
      - row: the loss is tolerated, and consumers are more than an hour behind
        answers: [&lagging { failover: east, from: 1s, source_serving: false, tolerated: true, consumer_lag_seconds: 3601 }]
        people: { cleo: { answer: deny }, ada: { answer: deny } }
        expect:
          ends_after: 26m
          commands: [..., { engine: selfheal failover switch producers west 100 }, ..., { engine: selfheal failover switch consumers west 10 }, ...]
    expect: { outcome: succeeded, ends_after: 6m }

  - case: the commands come in this order
    expect:
      commands:
        - { engine: selfheal failover lock east }
        - ...
        - { west_mirror: stop mirror_maker }
        - { engine: selfheal failover hand-over east west }
        - { engine: selfheal kafka canary west1 }
        - ...
        - { engine: selfheal failover switch consumers west 100 }
        - { control: /opt/failover/switch consumers west 100 }
        - { engine: selfheal failover switch producers west 100 }
        - { control: /opt/failover/switch producers west 100 }
        - { engine: selfheal failover record west }
        - { engine: selfheal failover unlock }

  - case: the trigger starts it after five minutes, and the run does not wait again
    start: on_trigger
    watch: { ask: { from: [role:on_call] } }
    expect: { outcome: succeeded, ends_within: 5m }

  - case: a partition of under five minutes starts no run
    start: on_trigger
    watch: { ask: { from: [role:on_call] } }
    timeline: [{ at: 5m20s, heal: east1 }]
    until: 30m
    expect: { outcome: not_started }

  - case: while the primary serves, the run only checks readiness
    answers: [{ ssh: can-reach, from: 1s }, { failover: east, from: 1s, source_serving: true }]
    table:
      - { row: all is well, expect: { outcome: not_needed, reason: is ready to take over } }
      - row: a task has failed
        answers: [{ failover: east, from: 2s, source_serving: true, risks: [A task has failed.] }]
        expect: { outcome: escalated, reason: "Risk: A task has failed." }
      - row: a witness has no network
        answers: [{ ssh: can-reach, on: witness2, from: 2s, exit_status: 2 }]
        expect: { outcome: escalated, reason: the witnesses do not confirm }
    expect: { commands: [] }

  - case: a real run assumes no outage
    parameters: { assume_outage: true }
    table:
      - { row: the command fails, commands: [{ step: only_a_dry_run, fails: always }] }
      - { row: it hangs, commands: [{ step: only_a_dry_run, hangs: always }] }
    expect: { outcome: escalated, reason: only for a run with --dry-run, avoids: [take_lock] }

  - case: a dry run assumes that it succeeds
    parameters: { assume_outage: true }
    expect: { outcome: succeeded, path: [..., only_a_dry_run, ..., fence_primary, ...] }

  - case: the approver may accept the risks
    table:
      - row: a broker of the secondary is down
        answers: [{ failover: east, from: 1s, source_serving: false, tolerated: false, risks: [A broker is down.] }]
      - row: the clients' program is missing
        answers: [{ ssh: can-switch, from: 1s, exit_status: 1 }]
    expect: { outcome: succeeded }

  - case: a failover that cannot work or could leave two writers is refused
    table:
      - { row: the lock is held, answers: [{ failover: east, from: 1s, source_serving: false, obstacles: [The lock is held.] }] }
      - { row: the fence cannot be installed, answers: [{ ssh: can-fence, from: 1s, exit_status: 2 }] }
      - { row: the clusters cannot be compared, answers: [{ failover: east, from: 1s, silent: true }] }
      - { row: the loss cannot be measured, answers: [{ failover: east, from: 2m, silent: true }] }
    expect: { outcome: escalated, avoids: [ask_cto], commands: [] }

  - case: only the role cto may overrule the witnesses
    people: { ada: { answer: deny } }
    table:
      - { row: one of two is silent, answers: [*tolerated, { ssh: can-reach, on: witness2, from: 1s, silent: true }] }
      - row: the primary hangs
        answers: [&reached { ssh: can-reach, from: 1s }, &hung { failover: east, from: 1s, source_serving: false, source_port_open: true }]
      - { row: an operator asks for it, answers: [*reached], parameters: { overrule_witnesses: true, isolated_for: 5m }, expect: { ends_after: 1m } }
    expect: { outcome: succeeded, path: [..., ask_cto, ..., confirm_outage, ...], ends_after: 6m }

  - case: a hung primary that recovers is not fenced
    answers: [*reached, *hung]
    table:
      - { row: before the threshold, answers: [{ failover: east, from: 3m, source_serving: true }], expect: { outcome: not_needed, commands: [] } }
      - { row: during the approval, answers: [{ failover: east, from: 6m40s, source_serving: true }], expect: { outcome: not_needed } }
      - { row: or cannot be checked again, answers: [{ failover: east, from: 6m40s, silent: true }], expect: { outcome: escalated } }
    expect: { avoids: [fence_primary] }

  - case: nothing changes without an approval
    table:
      - { row: cleo denies, people: { cleo: { answer: deny } } }
      - { row: cleo does not answer, people: { cleo: { answer: never } } }
      - { row: ada denies, answers: [*tolerated], people: { ada: { answer: deny } } }
      - { row: ada does not answer, answers: [*tolerated], people: { ada: { answer: never } } }
      - { row: vera denies, answers: [*lagging], people: { vera: { answer: deny } } }
      - { row: vera does not answer, answers: [*lagging], people: { vera: { answer: never } } }
    expect: { outcome: escalated, commands: [] }

  - case: a primary that returns in time is not fenced
    table:
      - { row: before the threshold, answers: [{ ssh: can-reach, from: 3m }], expect: { commands: [] } }
      - row: during the approval
        answers: [{ ssh: can-reach, from: 6m40s }]
        expect: { commands: [{ engine: selfheal failover lock east }, { engine: selfheal failover unlock }] }
    expect: { outcome: not_needed }

  - case: a loss that has grown beyond the approved one needs another approval
    table:
      - row: it is not tolerated
        answers: [&larger { failover: east, from: 7m, source_serving: false, covered: false, tolerated: false }]
        people: { ada: { answer: deny } }
      - row: it is still tolerated
        answers: [*tolerated, &late { failover: east, from: 7m, source_serving: false, covered: false, tolerated: true }]
        people: { cleo: { answer: deny } }
    expect: { outcome: succeeded, ends_after: 7m }

  - case: a run that stops before the secondary is opened is rolled back
    answers: [{ ssh: [is-fenced, east], from: 7m18s, exit_status: 1 }]
    table:
      - { row: cleo denies the larger loss, answers: [*tolerated, *larger], people: { cleo: { answer: deny } } }
      - { row: cleo does not answer, answers: [*tolerated, *larger], people: { cleo: { answer: never } } }
      - { row: ada denies the larger loss, answers: [*late], people: { ada: { answer: deny } } }
      - { row: ada does not answer, answers: [*late], people: { ada: { answer: never } } }
      - { row: the final loss cannot be measured, answers: [{ failover: east, from: 7m19s, silent: true }] }
      - { row: the offsets cannot be set, commands: [{ step: apply_offsets, fails: always }] }
      - { row: setting them hangs, commands: [{ step: apply_offsets, hangs: always }] }
      - { row: the canary is refused, commands: [{ step: canary, fails: always }] }
      - { row: the canary hangs, commands: [{ step: canary, hangs: always }] }
    expect:
      outcome: escalated
      commands: [..., { west_mirror: start mirror_maker }, { engine: selfheal failover unlock }]
      notices: [..., was rolled back, ...]

  - case: the lock is released whatever else fails
    table:
      - { row: it cannot be taken, commands: [{ step: take_lock, fails: always }] }
      - { row: taking it hangs, commands: [{ step: take_lock, hangs: always }] }
      - { row: a witness fails under the lock, answers: [{ ssh: can-reach, on: witness2, from: 7m, silent: true }] }
      - row: the fence can be neither installed nor removed
        commands: [{ on: router, fails: always }]
        expect: { notices: [..., The rollback is incomplete, ...] }
      - row: the mirror neither stops nor starts
        commands: [{ on: west_mirror, fails: always }]
        expect: { notices: [..., "The rollback is incomplete: the mirror", ...] }
    expect: { outcome: escalated, avoids: [open_secondary], commands: [..., { engine: selfheal failover unlock }] }

  - case: a lock that cannot be released is reported
    answers: [{ ssh: can-reach, from: 6m40s }]
    table:
      - { row: it fails, commands: [{ step: give_lock_back, fails: always }] }
      - { row: it hangs, commands: [{ step: give_lock_back, hangs: always }] }
    expect: { outcome: escalated }

  - case: a failure after the secondary is opened keeps the fence and the lock
    table:
      - { row: the secondary stays fenced, answers: [{ ssh: [is-fenced, west], from: 1s }] }
      - { row: a key cannot be written, commands: [{ step: write_key, fails: always }] }
      - { row: writing a key hangs, commands: [{ step: write_key, hangs: always }] }
      - { row: the clients cannot be moved, commands: [{ step: run_program, fails: always }] }
      - { row: the fence is gone, answers: [{ ssh: [is-fenced, east], from: 7m30s, exit_status: 1 }] }
      - { row: the active cluster cannot be recorded, commands: [{ step: record, fails: always }] }
      - { row: recording it hangs, commands: [{ step: record, hangs: always }] }
      - { row: the lock cannot be released, commands: [{ step: release_lock, fails: always }] }
      - { row: releasing it hangs, commands: [{ step: release_lock, hangs: always }] }
    expect: { outcome: escalated, avoids: [unfence_primary, give_lock_back], reason: stopped halfway }

  - case: a cluster cannot take over from itself
    parameters: { secondary: east }
    expect: { outcome: escalated, reason: the cluster that it would leave, commands: [] }

  - case: a retry after the handover goes only forward
    answers: [{ failover: east, from: 1s, source_serving: true, handed_over: true }]
    table:
      - { row: the primary has returned, expect: { outcome: succeeded } }
      - { row: it fails again, commands: [{ step: canary, fails: always }], expect: { outcome: escalated } }
      - { row: the fence is gone, answers: [{ ssh: [is-fenced, east], from: 1s, exit_status: 1 }], expect: { outcome: escalated, commands: [engine: selfheal failover lock east] } }
    expect: { avoids: [ask_witnesses, unfence_primary, give_lock_back] }

  - case: it is no success unless the applications work
    table:
      - row: a group has not resumed
        answers: [{ takeover: west, from: 1s, resumed: false }]
        expect: { reason: "have not resumed: billing" }
      - { row: the mirror runs again, answers: [{ takeover: west, from: 1s, resumed: true, mirror_running: true }] }
    expect: { outcome: escalated, avoids: [unfence_primary] }

  - case: with one more dead host, the role cto confirms that the mirror is off
    timeline: [{ at: 1s, cut: west_mirror }]
    answers: [&silent { failover: east, from: 1s, source_serving: false, mirror_silent: true }]
    table:
      - row: it is silent
        expect:
          outcome: succeeded
          path: [..., cto_confirms_mirror_off, ..., stop_mirroring, ..., mirror_is_silent, ...]
          notices: [..., waits up to 15m for the role cto, ...]
      - { row: cleo cannot confirm it, people: { cleo: { answer: deny } }, expect: { outcome: escalated, commands: [] } }
      - { row: cleo does not answer, people: { cleo: { answer: never } }, expect: { outcome: escalated, commands: [] } }
      - row: it still writes
        answers: [{ failover: east, from: 2s, source_serving: false, mirror_silent: false }]
        expect: { outcome: escalated, avoids: [apply_offsets], reason: may still be writing }
      - row: it returns just after it was silent
        answers:
          - { failover: east, from: 2s, source_serving: false, mirror_silent: false }
          - { failover: east, from: 9m1s, source_serving: false, mirror_silent: true }
          - { failover: east, from: 9m2s, source_serving: false, mirror_silent: false }
          - { ssh: [is-fenced, east], from: 9m1s, exit_status: 1 }
        expect: { outcome: escalated, path: [..., mirror_is_off, ...], avoids: [apply_offsets], notices: [..., was rolled back, ...] }
      - row: a readiness check names it
        answers: [{ ssh: can-reach, from: 1s }, { failover: east, from: 2s, source_serving: true }]
        expect: { outcome: escalated, avoids: [cto_confirms_mirror_off], reason: west_mirror }

  - case: a mirror's surviving node is stopped before the run waits for silence
    cluster: { nodes: { west_mirror2: { roles: mirror, service: mirror_maker, datacenter: west } } }
    timeline: [{ at: 1s, cut: west_mirror }]
    table:
      - row: the mirror falls silent
        answers: [{ failover: east, from: 11m, source_serving: false, mirror_silent: true }]
        expect: { outcome: succeeded, commands: [..., { west_mirror2: stop mirror_maker }, ...] }
      - row: the other node still writes
        expect:
          outcome: escalated
          commands: [..., { west_mirror2: start mirror_maker }, { engine: selfheal failover unlock }]

  - case: no one overrules a mirror that answers and cannot be controlled
    answers: [*silent, { service: mirror_maker, controllable: false }]
    expect: { outcome: escalated, avoids: [cto_confirms_mirror_off], commands: [] }

  - case: parameters that contradict the coordinator are refused at once
    answers: [{ failover: east, from: 1s, source_serving: false, source_passive: true }]
    expect: { outcome: escalated, avoids: [ask_witnesses], commands: [] }

  - case: a rollback starts no mirror that did not run
    answers: [{ failover: east, from: 1s, source_serving: false, mirrored: false }]
    commands: [{ step: apply_offsets, fails: always }]
    expect: { outcome: escalated, avoids: [unfence_primary/mirror_again/start_service] }

cannot_be_walked:
  - { step: ask_on_call_again, on: refused, because: the gate before it reads the same results }
  - { step: check_site, on: failed, because: it handles the failures of its steps }
  - { step: mirror_ran, on: refused, because: the probe has either all results or an obstacle }
