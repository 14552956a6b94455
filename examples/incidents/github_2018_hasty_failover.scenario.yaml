# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The datacenters are partitioned for 43 seconds. (GitHub, 21 October 2018)
scenario: github_2018_hasty_failover
title: 43 seconds without the primary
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
    router1: { roles: [fence], datacenter: us-central-1 }
    control1: { roles: [failover_control], datacenter: us-central-1 }
timeline:
  - { at: 20s, cut: [kafka1, kafka2] }
  - { at: 63s, heal: [kafka1, kafka2] }
answers:
  - { ssh: "true" }
  - { ssh: can-fence }
  - { ssh: can-switch }
  - { ssh: can-reach }
  - { ssh: can-reach, from: 20s, exit_status: 1 }
  - { ssh: can-reach, from: 63s }
  - { failover: us-east-1, source_serving: false }
  - { failover: us-east-1, from: 63s, source_serving: true }
people:
  ada: { roles: [sre, on_call], after: 2m }
start: { at: 30s }
until: 6h
