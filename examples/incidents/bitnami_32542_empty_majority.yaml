# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Behaves like a scaled Helm chart: starts every member in numerical order.
runbook: zookeeper_quorum_loss
targets: { ensemble: { role: zookeeper } }
steps:
  - id: scale_up
    run: { targets: ensemble, service: zookeeper, do: start, batch: { size: 2, pause: 30s } }
    timeout: 2m
  - id: they_serve
    wait: { targets: ensemble, tcp: { port: client }, until: result.open, every: 5s }
    timeout: 5m
