# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# The parameter is a name prefix, and nothing limits the number of matches.
runbook: restart_service
parameters:
  node: { type: string }
targets: { brokers: { role: kafka_broker } }
steps:
  - id: restart
    run: { targets: "brokers.filter(b, b.name.startsWith(parameters.node))", service: kafka, do: restart, batch: { size: 100% } }
    timeout: 5m
