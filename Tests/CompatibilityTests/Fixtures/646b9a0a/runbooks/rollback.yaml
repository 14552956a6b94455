# Each command appends its name to the ledger, waits while LEDGER.NAME.wait exists, and fails if LEDGER.NAME.fail does.
runbook: rollback
title: Two cleanups and an undo
steps:
  - id: silence
    run: { local: true, command: [sh, -c, &do 'L=${FIXTURE_LEDGER:?}; echo $0 $* >>"$L"; while [ -e "$L.$0.wait" ]; do sleep 0.1; done; [ ! -e "$L.$0.fail" ]', silence], effect: changes }
    cleanup: { run: { local: true, command: [sh, -c, *do, unsilence], effect: changes } }
  - id: drain
    run: { local: true, command: [sh, -c, *do, drain], effect: changes }
    cleanup: { run: { local: true, command: [sh, -c, *do, undrain], effect: changes } }
  - id: stop
    run: { local: true, command: [sh, -c, *do, stop], effect: changes }
    undo: { run: { local: true, command: [sh, -c, *do, start], effect: changes } }
  - id: install
    run: { local: true, command: ["false"], effect: changes }
on_failure: undo
