# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Checks the brokers correctly, but not the clients.
runbook: rolling_restart_kafka
parameters:
  canary: { type: string, default: "" }
targets: { brokers: { role: kafka_broker } }
steps:
  - id: roll
    for_each: { as: broker, in: brokers }
    steps:
      - id: restart_broker
        run: { targets: "[broker]", service: kafka, do: restart }
        timeout: 10m
      - id: in_sync
        wait: { targets: brokers, kafka: { ask: [replication] }, until: "results.all(r, r.under_replicated == 0)", every: 10s, consecutive: 3 }
        timeout: 30m
