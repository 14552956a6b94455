# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# All brokers are serving, and replicas are out of sync on several of them. No single broker is the cause, so none is
# restarted.
scenario: replicas_lag_everywhere
title: Replicas lag on several brokers at once

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

answers:
  - { kafka: { under_replicated: 31, offline: 0 } }
  - { kafka: { under_replicated: 31, offline: 0, lagging_replicas: 9 }, on: kafka1 }
  - { kafka: { under_replicated: 31, offline: 0, lagging_replicas: 22 }, on: kafka4 }

people:
  ada: { roles: [sre], answer: grant, after: 2m }

start: { at: 30s }
until: 4h
