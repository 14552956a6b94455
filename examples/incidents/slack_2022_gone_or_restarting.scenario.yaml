# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A broker restarts on its own, which takes two minutes. A single probe reports it as down. (Slack, 22 February 2022)
scenario: slack_2022_gone_or_restarting
title: A restarting broker is mistaken for a dead one
cluster: { name: kafka-prod, zookeeper: 3, brokers: 3, partitions: 60 }
durations: { start_broker: 100s, stop_broker: 5s, catch_up: 30s, session: 0s }   # a planned restart closes its session
timeline:
  - { at: 20s, kill: kafka2 }
  - { at: 25s, start: kafka2 }
people:
  ada: { roles: sre, after: 2m }
start: { at: 30s }
until: 6h
