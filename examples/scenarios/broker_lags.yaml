# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# All brokers are serving, and broker 2 is out of sync in every under-replicated partition. The approval arrives after
# two minutes, and the restart fixes the broker.
scenario: broker_lags
title: A broker is serving but falls behind the others

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

answers:
  - { kafka: { under_replicated: 31, offline: 0 } }
  - { kafka: { under_replicated: 31, offline: 0, lagging_replicas: 31 }, on: kafka2 }
  - { kafka: { under_replicated: 0, offline: 0 }, from: 12m }

people:
  ada: { roles: [sre], answer: grant, after: 2m }

start: { at: 30s }
until: 4h
