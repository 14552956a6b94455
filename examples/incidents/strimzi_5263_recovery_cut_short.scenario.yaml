# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A broker was killed, and needs twenty minutes of log recovery at its next start. (cal-itp #5147, Strimzi #5263)
scenario: strimzi_5263_recovery_cut_short
title: A broker is killed during slow log recovery
cluster: { name: kafka-prod, zookeeper: 3, brokers: 3, partitions: 60 }
durations: { start_broker: 20m, catch_up: 2m }
timeline:
  - { at: 20s, kill: kafka2 }
people:
  ada: { roles: sre, after: 2m }
start: { at: 1m }
until: 6h
