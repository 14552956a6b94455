# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Automation acts on a check that is minutes old and no longer true. (AWS DynamoDB, October 2025.) Here, during the
# approval, an operator starts a member with an empty disk and the member with the data crashes.
scenario: aws_2025_stale_check
title: An action relies on a stale check
cluster: { name: kafka-prod, zookeeper: 3, brokers: 3, znodes: 4200 }
timeline:
  - { at: 5s, wipe: [zk2, zk3] }
  - { at: 2m30s, kill: zk1 }
  - { at: 2m40s, start: zk2 }
people:
  ada: { roles: sre, after: 3m }
  bo: { roles: sre, after: 4m }
start: { at: 30s }
until: 2h
