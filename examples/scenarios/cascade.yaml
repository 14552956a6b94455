# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Three of five brokers fail within 45 seconds, and every partition still takes writes. Recovery begins at T+90s. The first
# broker is validated by T+5m, and the second is started two minutes later.
scenario: cascade
title: A cascade of broker failures, recovered conservatively

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 5
  partitions: 60

timeline:
  - { at: 0s, kill: kafka1 }
  - { at: 30s, kill: kafka2 }
  - { at: 45s, kill: kafka4 }              # 60% are down, so the trigger's condition is true

durations:
  start_broker: 140s                       # an unclean shutdown: logs are recovered before the port opens
  catch_up: 65s
  command: 200ms
  probe: 5ms
  notice: 50ms

monitors: { every: 15s, down_after: 1 }
start: on_trigger                          # the trigger fires after 15s, at T+60s
parameters:
  settle_time: 30s                         # recovery begins at T+90s
  inter_recovery_delay: 120s
until: 1h
