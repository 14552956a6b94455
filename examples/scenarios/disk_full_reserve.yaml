# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The disk of one broker is full, and the broker has stopped. Deleting the reserve file frees enough space to start it.
scenario: disk_full_reserve
title: A broker's disk is full, and its reserve is enough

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
  - { ssh: has-room, on: kafka2, from: 62s, stdout: "82 % used\n" }

durations: { command: 3s }

start: { at: 1m }
until: 6h
