runbook: hooked
title: Fill the hook of a roll
steps:
  - id: roll
    call: { runbook: roll.yaml, hooks: { work: hook.yaml } }
