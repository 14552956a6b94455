# Each command appends its name to the ledger, waits while LEDGER.NAME.wait exists, and fails if LEDGER.NAME.fail does.
runbook: steered
title: A reading and three commands
steps:
  - id: version
    run: { local: true, command: [sh, -c, 'cat "${FIXTURE_LEDGER:?}.version" || printf 1'], effect: reads }
  - id: fetch
    run: { local: true, command: [sh, -c, &do 'L=${FIXTURE_LEDGER:?}; echo $0 $* >>"$L"; while [ -e "$L.$0.wait" ]; do sleep 0.1; done; [ ! -e "$L.$0.fail" ]', fetch, "${{ steps.version.results[0].stdout }}"], effect: changes }
  - id: install
    run: { local: true, command: [sh, -c, *do, install], effect: changes }
  - id: announce
    run: { local: true, command: [sh, -c, *do, announce], effect: changes }
