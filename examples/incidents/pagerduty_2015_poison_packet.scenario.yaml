# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A member's threads have died but its process is alive: it accepts connections and never responds. (PagerDuty, 2015)
scenario: pagerduty_2015_poison_packet
title: A process is alive but does not work
cluster: { name: prod, zookeeper: 3, brokers: 3 }
timeline:
  - { at: 20s, hang: zk2 }
people:
  ada: { roles: sre, after: 2m }
parameters: { member: zk2 }
start: { at: 1m }
until: 1h
