# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Two of three members are unreachable. They may still be serving clients, so their state is unknown.
scenario: quorum_cut
title: Two of three members are unreachable

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 3
  brokers: 3

timeline:
  - { at: 20s, cut: [zk2, zk3] }

monitors: { every: 15s, down_after: 1 }
# No trigger fires on an unknown state, so an operator starts the runbook.
start: { at: 2m }
until: 2h
