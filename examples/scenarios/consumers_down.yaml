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
  - { kafka_group: billing, state: empty, lag: 830000 }
  - { kafka_group: billing, from: 20m, state: stable, lag: 1200 }
  - { service: consumer, running: false }
  - { service: consumer, from: 33s, on: billing1, running: true }
  - { service: consumer, from: 1m10s, on: billing2, running: true }

start: { at: 30s }
parameters: { group: billing, unit: billing-consumer.service }
until: 4h
