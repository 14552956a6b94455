# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Simulates the daemon: it monitors the ensemble, a trigger fires, an operator approves, and the quorum is restored. The
# quorum is lost again ten minutes later. The runbook is still in its cooldown, so the daemon asks again at once, and says
# that the problem is back.
scenario: quorum_down_watched
title: A quorum is lost, restored, and lost again within the cooldown

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 3
  brokers: 3

timeline:
  - { at: 20s, kill: zk2 }
  - { at: 40s, kill: zk3 }
  - { at: 10m, kill: [zk1, zk2] }

people:
  ada: { roles: [sre], answer: grant, after: 3m }

monitors: { every: 10s, timeout: 3s, down_after: 2, up_after: 2 }
watch:
  ask: { from: [role:sre], timeout: 30m }
  afterwards: 1h
until: 6h
