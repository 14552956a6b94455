# Each command appends its name to the ledger, and fails if LEDGER.NAME.fail exists.
runbook: undrained
title: A roll whose rollback does not drain the nodes again, and so must ask
targets:
  brokers: { role: kafka_broker }
steps:
  - id: each
    for_each: { as: broker, in: brokers }
    steps:
      - id: drain
        run: { local: true, command: [sh, -c, &do 'L=${FIXTURE_LEDGER:?}; echo $0 $* >>"$L"; [ ! -e "$L.$0.fail" ]', drain, "${{ broker.name }}"], effect: changes, drains: broker }
        undo: { run: { local: true, command: [sh, -c, *do, undrain, "${{ broker.name }}"], effect: changes, returns: broker } }
      - id: install
        run: { local: true, command: [sh, -c, *do, install, "${{ broker.name }}"], effect: changes }
        undo: { run: { local: true, command: [sh, -c, *do, restore, "${{ broker.name }}"], effect: changes } }
      - id: undrain
        run: { local: true, command: [sh, -c, *do, undrain, "${{ broker.name }}"], effect: changes, returns: broker }
  - id: accept
    run: { local: true, command: [sh, -c, *do, accept], effect: changes }
on_failure: undo
