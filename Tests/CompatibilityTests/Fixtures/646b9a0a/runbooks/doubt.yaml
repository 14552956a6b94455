runbook: doubt
title: A command without a receipt
steps:
  - id: slow
    run: { local: true, command: [sh, -c, 'echo slow >>"${FIXTURE_LEDGER:?}"; sleep 3'], effect: changes, repeat: never }
    timeout: 1m
  - id: after
    run: { local: true, command: [sh, -c, 'echo after >>"${FIXTURE_LEDGER:?}"'], effect: changes }
    timeout: 1m
