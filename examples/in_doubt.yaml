# Shows what happens to a command without a receipt if the engine crashes while it runs. See docs/on-call/runs.md.
runbook: in_doubt
title: A command whose outcome is unknown after a crash

targets:
  first: { nodes: [zk1] }

steps:
  - id: slow
    run: { targets: first, command: [sleep, "20"], effect: changes, repeat: never }
    timeout: 1m
  - pause: 5s
