# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Restarts every broker that does not respond.
runbook: under_replicated_partitions
targets: { brokers: { role: kafka_broker } }
steps:
  - id: look
    probe: { targets: brokers, tcp: { port: broker } }
  - id: replace
    run: { targets: "steps.look.results.filter(r, !r.open).map(r, r.target)", service: kafka, do: restart }
    timeout: 10m
  - id: it_is_back
    wait: { targets: brokers, tcp: { port: broker }, until: result.open, every: 5s }
    timeout: 10m
