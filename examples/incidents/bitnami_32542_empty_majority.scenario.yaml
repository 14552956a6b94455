# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Two members are down with empty disks, and the member with the data is down too. If they start together, the empty
# members form a majority. (bitnami/charts #32542, also reproduced in the lab)
scenario: bitnami_32542_empty_majority
title: Two empty members are started before the one with the data
cluster: { name: kafka-prod, zookeeper: 3, brokers: 3, znodes: 4200 }
timeline:
  - { at: 5s, kill: zk3 }
  - { at: 6s, wipe: [zk1, zk2] }
people:
  ada: { roles: sre, after: 2m }
  bo: { roles: sre, after: 4m }
start: { at: 30s }
until: 2h
