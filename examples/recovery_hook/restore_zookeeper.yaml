# The built-in recovery does the checks and the starts. This site adds one step, and its own trigger.
runbook: restore_zookeeper
title: Restore the ZooKeeper quorum, and check each data disk first
severity: critical
targets:
  ensemble: { role: zookeeper }
triggers:
  - title: ZooKeeper has no quorum
    condition: "!has_quorum(ensemble)"
    objection: start_objection(ensemble)
    for: 30s
    cooldown: 30m
    limit: 2 per 24h
autonomy: approve
mass_failure: true
deadline: 90m
report_to: [oncall]
if_failed: escalate
steps:
  - title: Restore the quorum
    call:
      runbook: builtin:zookeeper_quorum_loss
      hooks: { before_start: is_mounted.yaml }
