# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Like disk_full_reserve, but there is no reserve and the broker is still running. 'topic' is set, and its owner
# approves the deletion of its oldest records.
scenario: disk_full_records_go
title: A broker's disk is full, and a topic's owner approves deleting records

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

answers:
  - { ssh: has-room, stdout: "61 % used\n" }
  - { ssh: has-room, on: kafka2, exit_status: 1, stdout: "100 % used\n" }
  - { ssh: what-takes-room, stdout: "402110 /var/lib/kafka/orders-3" }
  - { ssh: topic-is-there }
  - { ssh: has-room, on: kafka2, from: 12m, stdout: "70 % used\n" }

people:
  ada: { roles: [sre], answer: grant, after: 10s }
  dana: { roles: [sre, kafka_owner], answer: grant, after: 4m }

start: { at: 1m }
parameters: { topic: orders, keep: 12h }
until: 6h
