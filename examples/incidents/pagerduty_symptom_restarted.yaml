# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Restarts every broker that reports under-replicated partitions.
runbook: under_replicated_partitions
targets: { brokers: { role: kafka_broker } }
steps:
  - id: look
    probe: { targets: brokers, kafka: { ask: [replication] } }
  - id: restart_them
    run: { targets: "steps.look.results.filter(r, r.answered && r.under_replicated > 0).map(r, r.target)", service: kafka, do: restart, batch: { size: 2 } }
    timeout: 10m
