runbook: request
title: A request that needs two approvals
parameters:
  account: { type: string }
locks: [accounts]
steps:
  - id: ask
    approve: { message: "Create ${{ parameters.account }}?", from: [role:sre], needed: 2, timeout: 36500d, on_timeout: refused }
  - id: create
    run: { local: true, command: [sh, -c, 'echo create "$0" >>"${FIXTURE_LEDGER:?}"', "${{ parameters.account }}"], effect: changes }
