# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# The parameter is a filter, which is ignored if it matches nothing.
runbook: restart_service
parameters:
  node: { type: string }
targets: { brokers: { role: kafka_broker } }
steps:
  - id: decommission
    run:
      targets: "brokers.exists(b, b.name == parameters.node) ? brokers.filter(b, b.name == parameters.node) : brokers"
      service: kafka
      do: stop
      batch: { size: 100% }
    timeout: 5m
