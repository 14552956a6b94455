# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# One of three members is down with an empty disk. It is safe to start, because the leader has the data.
scenario: member_wiped
title: One member has lost its data, and the others are serving

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 3
  brokers: 3

timeline:
  - { at: 20s, wipe: zk2 }

start: { at: 1m }
parameters: { member: zk2 }
until: 2h
