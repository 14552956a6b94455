runbook: report_broker
title: Report the brokers that are down
targets:
  brokers: { role: kafka_broker }
triggers:
  - condition: brokers.exists(b, b.health == 'down')
    for: 1m
autonomy: automatic
steps:
  - id: report
    notify: { channels: [oncall], message: "These brokers are down: ${{ brokers.filter(b, b.health == 'down') }}" }
