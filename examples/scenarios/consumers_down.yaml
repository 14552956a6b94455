# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The group is empty because both of its processes are down. They are started, and the group catches up.
scenario: consumers_down
title: A consumer group lags because its processes are down

cluster:
  name: kafka-prod
  brokers: 3
  nodes:
    billing1: { roles: [consumer], service: consumer, state: down }
    billing2: { roles: [consumer], service: consumer, state: down }

answers:
  - { ssh: lag-within, exit_status: 1, stdout: "830000\n" }
  - { ssh: lag-within, from: 20m, stdout: "1200\n" }
  - { ssh: group-state, exit_status: 1, stdout: "billing  kafka2:9092 (2)  range  Empty  0" }
  - { ssh: [systemctl, is-active], exit_status: 3, stdout: inactive }
  - { ssh: [systemctl, is-active], from: 33s, on: billing1, stdout: active }
  - { ssh: [systemctl, is-active], from: 1m10s, on: billing2, stdout: active }

start: { at: 30s }
parameters: { group: billing, unit: billing-consumer.service }
until: 4h
