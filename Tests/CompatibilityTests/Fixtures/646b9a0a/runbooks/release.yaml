# Each command appends its name to the ledger, and fails if LEDGER.NAME.fail exists.
runbook: release
title: A roll that leaves its node drained if it fails
targets:
  servers: { role: web }
report_to: [pager]
steps:
  - id: each
    for_each: { as: server, in: servers }
    steps:
      - id: drain
        run: { local: true, command: [sh, -c, &do 'L=${FIXTURE_LEDGER:?}; echo $0 $* >>"$L"; [ ! -e "$L.$0.fail" ]', drain, "${{ server.name }}"], effect: changes, drains: server }
      - id: install
        run: { local: true, command: [sh, -c, *do, install, "${{ server.name }}"], effect: changes }
      - id: undrain
        run: { local: true, command: [sh, -c, *do, undrain, "${{ server.name }}"], effect: changes, returns: server }
