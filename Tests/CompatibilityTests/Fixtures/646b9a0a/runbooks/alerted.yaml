runbook: alerted
title: Started by an alert or a condition
parameters:
  broker: { type: string, default: kafka1 }
targets:
  brokers: { role: kafka_broker }
triggers:
  - alert: BrokerDown
    parameters: { broker: instance }
  - webhook: deploy
  - condition: brokers.exists(b, b.health == 'down')
    for: 36500d
mass_failure: true
locks: [cluster]
steps:
  - id: change
    run: { local: true, command: [sh, -c, 'echo alerted >>"${FIXTURE_LEDGER:?}"'], effect: changes }
    timeout: 1m
