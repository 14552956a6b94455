# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# All brokers are serving, and replicas are out of sync on several of them. No single broker is the cause, so none is
# restarted.
scenario: replicas_lag_everywhere
title: Replicas lag on several brokers at once

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

answers:
  - { kafka: { under_replicated: 31, offline: 0 } }
  - ssh: missed-by-all
    exit_status: 1
    stdout: "broker 1 is missed by 9 of 31 partitions\nbroker 4 is missed by 22 of 31 partitions\n"

people:
  ada: { roles: [sre], answer: grant, after: 2m }

start: { at: 30s }
until: 4h
