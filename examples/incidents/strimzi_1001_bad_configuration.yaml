# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Each reconciliation moves on to the next node, even if the last one failed.
runbook: rolling_restart_zookeeper
targets: { ensemble: { role: zookeeper } }
steps:
  - id: reconcile
    run: { targets: ensemble, service: zookeeper, do: restart, batch: { size: 1, pause: 1m, max_failures: 3 } }
    timeout: 2m
    verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
