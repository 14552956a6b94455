# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Starts all brokers that are down at once.
runbook: cascade_failure
parameters:
  settle_time: { type: duration, default: 0s }
  inter_recovery_delay: { type: duration, default: 0s }
targets: { brokers: { role: kafka_broker } }
triggers:
  - condition: size(brokers.filter(b, b.health == 'down')) * 2 > size(brokers)
steps:
  - id: start_all
    run: { targets: "brokers.filter(b, !b.serving)", service: kafka, do: start, batch: { size: 100% } }
    timeout: 5m
