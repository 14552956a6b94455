# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# As disk_full_reserve, but there is no reserve. No records are deleted, because retention frees nothing on a stopped broker, and the broker
# is not started, because it would stop again.
scenario: disk_full_no_room
title: A broker's disk is full, and no space can be freed

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

timeline:
  - { at: 20s, kill: kafka2 }

answers:
  - { ssh: has-room, stdout: "61 % used\n" }
  - { ssh: has-room, on: kafka2, exit_status: 1, stdout: "100 % used\n" }
  - { ssh: what-takes-room, stdout: "402110 /var/lib/kafka/orders-3" }

people:
  dana: { roles: [sre, kafka_owner], answer: grant, after: 4m }

start: { at: 1m }
until: 6h
