# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Behaves like a service manager: starts whatever is down, again and again.
runbook: cascade_failure
targets: { brokers: { role: kafka_broker } }
steps:
  - id: start_all
    run: { targets: brokers, service: kafka, do: start, batch: { size: 100% } }
    timeout: 2m
    max_visits: 8
  - id: let_them_come
    pause: 2m
    max_visits: 8
  - id: look
    probe: { targets: brokers, tcp: { port: broker } }
    max_visits: 8
  - id: are_they_up
    max_visits: 8
    choose:
      - when: steps.look.results.all(r, r.open)
        next: done
      - otherwise: start_all
      - if_unknown: start_all
  - id: done
    finish: { outcome: succeeded }
