# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A firewall blocks new connections between the nodes. This goes unnoticed, because existing connections still work. A
# restarted node cannot rejoin its quorum. (Wikimedia, 31 August 2017)
scenario: wikimedia_2017_node_by_node
title: Restarted nodes cannot rejoin, and the next one is restarted
cluster: { name: main-codfw, zookeeper: 3, brokers: 3 }
durations: { start_member: 10m, command: 1s }
start: { at: 10s }
until: 2h
