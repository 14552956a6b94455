runbook: approval
title: Two approvals, then one command
parameters:
  broker: { type: string, default: kafka1 }
locks: [cluster]
steps:
  - id: ask
    # The fixture stays half-approved for as long as the tests exist.
    approve: { message: "Change ${{ parameters.broker }}?", from: [role:sre], needed: 2, timeout: 36500d, on_timeout: refused }
  - id: change
    run: { local: true, command: [sh, -c, 'echo change >>"${FIXTURE_LEDGER:?}"'], effect: changes }
    timeout: 1m
