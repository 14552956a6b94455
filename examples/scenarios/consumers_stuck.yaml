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
  - { ssh: lag-within, exit_status: 1, stdout: "830000\n" }
  - { ssh: group-state, stdout: "billing  kafka2:9092 (2)  range  Stable  2" }
  - { ssh: lag-shrinks, exit_status: 1, stdout: "871000\n" }
  - { ssh: commits-move, exit_status: 1, stdout: "410998 records committed, and 410998 after 30 seconds" }

people:
  ada: { roles: [sre], answer: never }

start: { at: 30s }
parameters: { group: billing }
until: 4h
