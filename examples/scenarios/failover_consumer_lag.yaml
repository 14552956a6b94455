# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Like failover_isolated, but consumers are 90 minutes behind. The VP of engineering approves, and they move in stages.
scenario: failover_consumer_lag
title: A datacenter stays isolated, and consumers are far behind

cluster:
  name: kafka-prod
  brokers:
    kafka1: { datacenter: us-east-1 }
    kafka2: { datacenter: us-east-1 }
    kafka3: { datacenter: us-west-2 }
    kafka4: { datacenter: us-west-2 }
  nodes:
    mirror1: { roles: [mirror], service: mirror_maker, datacenter: us-west-2 }
    witness1: { roles: [witness], datacenter: us-west-2 }
    witness2: { roles: [witness], datacenter: us-central-1 }
    control1: { roles: [failover_control], datacenter: us-central-1 }

timeline:
  - { at: 30s, cut: [kafka1, kafka2] }

answers:
  - { ssh: can-reach, exit_status: 0 }
  - { ssh: can-reach, from: 30s, exit_status: 1 }
  - { ssh: would-lose, exit_status: 0 }
  - { kafka: { under_replicated: 0, offline: 0, lag_seconds: 5400 }, on: [kafka3, kafka4] }
  - { ssh: [lock, held] }                  # exit status 0
  - { ssh: is-fenced }
  - { ssh: mirroring-stopped }
  - { ssh: is-promoted }
  - { ssh: [offsets, applied] }
  - { ssh: canary }

people:
  ada: { roles: [sre, on_call], answer: grant, after: 10s }
  edsger: { roles: [eng_vp], answer: grant, after: 4m }

start: on_trigger
until: 2h
