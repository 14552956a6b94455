# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The host of one broker has failed, and the others report under-replicated partitions. (PagerDuty, 7 March)
scenario: pagerduty_symptom_restarted
title: The brokers that report a failure are restarted
cluster: { name: prod, zookeeper: 3, brokers: 3, partitions: 300 }
timeline:
  - { at: 20s, kill: kafka2 }
people:
  ada: { roles: sre, after: 2m }
start: { at: 1m }
until: 6h
