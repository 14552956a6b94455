# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The third of four brokers does not come back after its restart. The run stops there, and the controller is not
# restarted.
scenario: roll_broker_stays_down
title: A broker does not come back from its restart

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

commands:
  - { do: restart, on: kafka3, fails: always, status: 1, says: "Address already in use" }

start: { at: 10s }
until: 12h
