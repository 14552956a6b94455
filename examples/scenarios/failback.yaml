# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The primary datacenter is repaired. It holds records that were never mirrored, and the CTO approves exporting and
# overwriting them. Copying back takes five hours, and then the clients move.
scenario: failback
title: A repaired datacenter becomes the primary again

cluster:
  name: kafka-prod
  brokers:
    kafka1: { datacenter: us-east-1 }
    kafka2: { datacenter: us-east-1 }
    kafka3: { datacenter: us-west-2 }
    kafka4: { datacenter: us-west-2 }
  nodes:
    mirror1: { roles: [mirror], service: mirror_maker, datacenter: us-west-2, state: down }
    mirror2: { roles: [mirror], service: mirror_back, datacenter: us-east-1, state: down }
    witness1: { roles: [witness], datacenter: us-west-2 }
    witness2: { roles: [witness], datacenter: us-central-1 }
    control1: { roles: [failover_control], datacenter: us-central-1 }

answers:
  # The simulator treats all brokers as one cluster. These answers describe two healthy clusters.
  - { kafka: { under_replicated: 0, offline: 0 } }
  - { ssh: can-reach }
  - { ssh: [is-fenced, us-east-1] }
  - { ssh: has-no-clients }
  - { ssh: [lock, held] }
  - { ssh: [caught-up, us-east-1], exit_status: 1, stdout: "41 GiB" }
  - { ssh: [caught-up, us-east-1], from: 5h }
  - { ssh: [caught-up, us-west-2] }
  - { ssh: [is-fenced, us-west-2], exit_status: 1 }
  - { ssh: only-here, exit_status: 1, stdout: "about 18000 records of 3 topics" }
  - { ssh: only-here, from: 1h25m }
  - { ssh: [is-fenced, us-west-2], from: 5h20m }
  - { ssh: mirroring-stopped }
  - { ssh: is-promoted }
  - { ssh: [offsets, applied] }
  - { ssh: [takes-writes, us-east-1] }
  - { ssh: canary }

people:
  ada: { roles: [sre, on_call], answer: grant, after: 3m }
  edsger: { roles: [eng_vp], answer: grant, after: 20m }
  grace: { roles: [cto], answer: grant, after: 1h }

start: { at: 1m }
until: 48h
