# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The hosts of zk2 and zk3 have failed permanently. The configuration already lists them as retired, and zk4 and zk5 as
# their replacements.
scenario: hosts_lost
title: Two of three ZooKeeper hosts are gone, and two empty hosts replace them

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: { zk1: {}, zk4: { state: down, data: lost }, zk5: { state: down, data: lost } }
  brokers: 3
  nodes:
    zk2: { roles: retired_zookeeper, service: zookeeper }
    zk3: { roles: retired_zookeeper, service: zookeeper }

timeline:
  - { at: 20s, cut: [zk2, zk3] }

people:
  dana: { roles: [sre], answer: grant, after: 2m }
  lin: { roles: [sre], answer: grant, after: 5m }

start: { at: 1m }
until: 2h
