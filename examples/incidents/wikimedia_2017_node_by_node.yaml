# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Restarts one node at a time, and checks only that its service is active.
runbook: rolling_restart_zookeeper
targets: { ensemble: { role: zookeeper } }
steps:
  - id: upgrade
    for_each: { as: node, in: ensemble, pause: 30s }
    steps:
      - id: restart_node
        run: { targets: "[node]", service: zookeeper, do: restart }
        timeout: 1m
