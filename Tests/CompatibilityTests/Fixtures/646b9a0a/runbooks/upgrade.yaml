runbook: upgrade
title: Fill every hook of a built-in roll
steps:
  - id: roll
    call:
      runbook: builtin:rolling_restart_zookeeper
      hooks: { before_stop: hook.yaml, while_stopped: hook.yaml, after_recovery: hook.yaml }
      with: { between: "duration('1s')" }
