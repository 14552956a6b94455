runbook: is_mounted
title: Check that a server's data disk is mounted
parameters:
  node: { type: node }
steps:
  - id: find_disk
    title: Find the disk
    run: { targets: parameters.node, command: [mountpoint, /data], effect: reads }
