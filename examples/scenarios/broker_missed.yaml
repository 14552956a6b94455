# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# One of four brokers is down, and the other three report under-replicated partitions. Only the down broker is started.
scenario: broker_missed
title: Partitions are under-replicated because one broker is down

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

timeline:
  - { at: 30s, kill: kafka3 }

durations:
  catch_up: { min: 1m, max: 4m }

monitors: { every: 15s, down_after: 2 }
start: on_trigger
until: 4h
