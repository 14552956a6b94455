# Each command appends its name to the ledger, waits while LEDGER.NAME.wait exists, and fails if LEDGER.NAME.fail does.
runbook: hook
title: Two commands for one node
parameters:
  node: { type: node }
steps:
  - id: install
    run: { local: true, command: [sh, -c, &do 'L=${FIXTURE_LEDGER:?}; echo $0 $* >>"$L"; while [ -e "$L.$0.wait" ]; do sleep 0.1; done; [ ! -e "$L.$0.fail" ]', install, "${{ parameters.node.name }}"], effect: changes }
  - id: link
    run: { local: true, command: [sh, -c, *do, link, "${{ parameters.node.name }}"], effect: changes }
