# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The primary datacenter is unreachable, but returns within five minutes. No action is taken.
scenario: failover_short_partition
title: A datacenter is isolated for less than five minutes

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
  - { at: 4m, heal: [kafka1, kafka2] }

answers:
  - { ssh: can-reach, exit_status: 0 }
  - { ssh: can-reach, from: 30s, exit_status: 1 }
  - { ssh: can-reach, from: 4m, exit_status: 0 }

people:
  ada: { roles: [sre, on_call], answer: grant, after: 3m }

start: { at: 90s }                         # manually; the trigger would not fire
until: 2h
