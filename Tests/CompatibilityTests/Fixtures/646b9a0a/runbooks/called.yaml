runbook: called
title: Called by the runbook 'gates'
steps:
  - id: inner
    run: { local: true, command: ["true"], effect: changes }
    timeout: 1m
