runbook: question
title: An approval that is requested at PagerDuty
steps:
  - id: ask
    approve: { message: "Make the change?", from: [role:sre], channels: [pager], timeout: 36500d, on_timeout: refused }
  - id: change
    run: { local: true, command: [sh, -c, 'echo change >>"${FIXTURE_LEDGER:?}"'], effect: changes }
