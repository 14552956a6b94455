# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Behaves like a liveness probe: restarts a broker that does not accept connections within two minutes.
runbook: under_replicated_partitions
targets: { brokers: { role: kafka_broker } }
steps:
  - id: restart_it
    run: { targets: "brokers.filter(b, !b.serving)", service: kafka, do: restart }
    timeout: 10m
    max_visits: 10
    if_failed: give_up
  - id: is_it_alive
    wait: { targets: brokers, tcp: { port: broker }, until: result.open, every: 5s }
    timeout: 2m
    max_visits: 10
    if_timed_out: restart_it
  - id: done
    finish: { outcome: succeeded }
  - id: give_up
    finish: { outcome: failed }
