# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The usual kind of quorum loss: members are down with their data intact. One of them fails to start at the first
# attempt.
scenario: quorum_down
title: Two of three members are down, and their data is intact

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 3
  brokers: 3

timeline:
  - { at: 20s, kill: zk2 }
  - { at: 40s, kill: zk3 }

commands:
  - { do: start, on: zk2, fails: 1, status: 1, says: "zookeeper.service: start request repeated too quickly" }

monitors: { every: 15s, down_after: 1 }
start: on_trigger
until: 2h
