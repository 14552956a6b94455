runbook: command
title: A command with a receipt
steps:
  - id: slow
    run: { local: true, command: [sh, -c, 'echo slow >>"${FIXTURE_LEDGER:?}"; sleep 3'], effect: changes }
    timeout: 1m
    # On another machine or after a reboot, the receipt may not prove the result.
    if_in_doubt: after
  - id: after
    run: { local: true, command: [sh, -c, 'echo after >>"${FIXTURE_LEDGER:?}"'], effect: changes }
    timeout: 1m
