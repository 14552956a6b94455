# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The group is stable but commits no offsets. Its owner does not answer within 30 minutes, so nothing is restarted.
scenario: consumers_stuck
title: A consumer group is stuck, and the approval times out

cluster:
  name: kafka-prod
  brokers: 3
  nodes:
    billing1: { roles: [consumer], service: consumer }
    billing2: { roles: [consumer], service: consumer }

answers:
  - { kafka_group: billing, state: stable, lag: 830000, committed: 410998 }
  - { kafka_group: billing, from: 2m, state: stable, lag: 871000, committed: 410998 }

people:
  ada: { roles: [sre], answer: never }

start: { at: 30s }
parameters: { group: billing }
until: 4h
