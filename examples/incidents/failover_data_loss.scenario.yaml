# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The primary datacenter is gone, and a failover would lose records. This is a constructed case, not a public incident.
scenario: failover_data_loss
title: A failover that loses records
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
  - { at: 30s, cut: [kafka1, kafka2] }

answers:
  - { ssh: "true" }
  - { ssh: can-fence }
  - { ssh: can-switch }
  - { ssh: can-reach }
  - { ssh: can-reach, from: 30s, exit_status: 1 }
  - { ssh: [is-fenced, us-east-1] }
  - { ssh: [is-fenced, us-west-2], exit_status: 1 }
  - { failover: us-east-1, source_serving: false, tolerated: false, mirrored: true }
  - { takeover: us-west-2, resumed: true }

people:
  ada: { roles: [sre, on_call], answer: grant, after: 10s }
  grace: { roles: [cto], answer: grant, after: 6m }
  edsger: { roles: [eng_vp], answer: grant, after: 10s }

start: { at: 2m }
until: 2h
