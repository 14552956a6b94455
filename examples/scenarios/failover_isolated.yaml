# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The primary datacenter is unreachable for more than five minutes, and all records are mirrored. The on-call engineer
# approves, the primary is fenced, and the secondary takes over.
scenario: failover_isolated
title: A datacenter stays isolated, and all records are mirrored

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
  # The simulator treats all brokers as one cluster. This answer describes the secondary datacenter's own cluster.
  - { kafka: { under_replicated: 0, offline: 0, lag_seconds: 12 }, on: [kafka3, kafka4] }
  - { ssh: [lock, held] }                  # exit status 0
  - { ssh: is-fenced }
  - { ssh: mirroring-stopped }
  - { ssh: is-promoted }
  - { ssh: [offsets, applied] }
  - { ssh: canary }

people:
  ada: { roles: [sre, on_call], answer: grant, after: 3m }
  grace: { roles: [cto], answer: deny, after: 30s }
  edsger: { roles: [eng_vp], answer: deny, after: 30s }

start: on_trigger
until: 2h
