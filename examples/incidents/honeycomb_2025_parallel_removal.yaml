# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Replaces half of the brokers at once, which worked with three brokers in pre-production.
runbook: rolling_restart_kafka
targets: { brokers: { role: kafka_broker } }
steps:
  - id: clean_up
    run: { targets: brokers, service: kafka, do: stop, batch: { size: 50% } }
    timeout: 5m
  - id: settle
    pause: 5m
  - id: bring_back
    run: { targets: brokers, service: kafka, do: start }
    timeout: 5m
