# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Two of three members are down with empty disks. The third has all the data. A rebuild from it needs two approvals.
scenario: quorum_data_lost
title: A majority of the ensemble has lost its data

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 3
  brokers: 3

timeline:
  - at: 20s
    wipe: [zk2, zk3]

people:
  ada: { roles: [sre], answer: grant, after: 2m }
  bo: { roles: [sre], answer: grant, after: { min: 3m, max: 6m } }
  cy: { roles: [developer], answer: grant, after: 10s }

monitors: { every: 15s, down_after: 1 }
start: on_trigger
until: 2h
