# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A network partition breaks ZooKeeper's quorum at night. The quorum returns, is declared healthy, and is lost again.
# (Honeycomb, 17 October 2017)
scenario: honeycomb_2017_quorum_that_flaps
title: A flapping quorum is declared healthy too early
cluster: { name: prod, zookeeper: 3, brokers: 3, partitions: 300 }
durations: { start_member: 3s, start_broker: 40s, stop_broker: 5s, election: 500ms }
timeline:
  - { at: 5s, kill: [zk2, zk3] }
  - { at: 1m, start: zk2 }
  - { at: 1m20s, kill: zk2 }
start: { at: 30s }
until: 2h
