# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# One of three members is down with its data intact. The first attempt to start it fails.
scenario: member_down
title: One member is down, and the others are serving

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 3
  brokers: 3

timeline:
  - { at: 20s, kill: zk2 }

commands:
  - { do: start, on: zk2, fails: 1, status: 1, says: "zookeeper.service: start request repeated too quickly" }

start: { at: 1m }
parameters: { node: zk2 }
until: 2h
