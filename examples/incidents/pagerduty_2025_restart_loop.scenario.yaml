# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Every producer that connects uses broker memory. The brokers crash one after another, and crash again after each
# start. (PagerDuty, 28 August 2025)
scenario: pagerduty_2025_restart_loop
title: Brokers crash again after each start
cluster: { name: prod, zookeeper: 3, brokers: 5, partitions: 300 }
durations: { start_broker: 40s, catch_up: 5m }
timeline:
  - { at: 20s, kill: [kafka1, kafka2] }
  - { at: 30s, kill: kafka3 }
  - { at: 5m, kill: [kafka1, kafka2, kafka3] }
  - { at: 7m, kill: [kafka1, kafka2, kafka3] }
  - { at: 9m, kill: [kafka1, kafka2, kafka3] }
  - { at: 11m, kill: [kafka1, kafka2, kafka3, kafka4] }
start: { at: 3m }
until: 6h
