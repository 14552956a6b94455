runbook: printing
title: A command that prints before and after the engine is killed
steps:
  - id: slow
    run: { local: true, command: [sh, -c, 'echo "copied 1 of 2"; echo "disk is slow" >&2; echo slow >>"${FIXTURE_LEDGER:?}"; sleep 3; echo "copied 2 of 2"'], effect: changes }
    timeout: 1m
  - id: after
    run: { local: true, command: [sh, -c, 'echo after >>"${FIXTURE_LEDGER:?}"'], effect: changes }
    timeout: 1m
