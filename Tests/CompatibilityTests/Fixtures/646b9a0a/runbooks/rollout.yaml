# Each command appends its name to the ledger, waits while LEDGER.NAME.wait exists, and fails if LEDGER.NAME.fail does.
runbook: rollout
title: A roll in which every change has an undo
targets:
  brokers: { role: kafka_broker }
steps:
  - id: each
    for_each: { as: broker, in: brokers }
    steps:
      - id: drain
        run: { local: true, command: [sh, -c, &do 'L=${FIXTURE_LEDGER:?}; echo $0 $* >>"$L"; while [ -e "$L.$0.wait" ]; do sleep 0.1; done; [ ! -e "$L.$0.fail" ]', drain, "${{ broker.name }}"], effect: changes, drains: broker }
        undo: { run: { local: true, command: [sh, -c, *do, undrain, "${{ broker.name }}"], effect: changes, returns: broker } }
      - id: install
        run: { local: true, command: [sh, -c, *do, install, "${{ broker.name }}"], effect: changes }
        undo: { run: { local: true, command: [sh, -c, *do, restore, "${{ broker.name }}"], effect: changes } }
      - id: warm_up
        pause: 2s
      - id: undrain
        run: { local: true, command: [sh, -c, *do, undrain, "${{ broker.name }}"], effect: changes, returns: broker }
        undo: { run: { local: true, command: [sh, -c, *do, drain, "${{ broker.name }}"], effect: changes, drains: broker } }
  - id: accept
    run: { local: true, command: [sh, -c, *do, accept], effect: changes }
on_failure: undo
