# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Behaves like configuration management: restarts the service wherever its file has changed.
runbook: rolling_restart_zookeeper
targets: { ensemble: { role: zookeeper } }
steps:
  - id: apply
    run: { targets: ensemble, service: zookeeper, do: restart, batch: { size: 100% } }
    timeout: 1m
