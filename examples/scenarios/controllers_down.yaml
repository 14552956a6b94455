# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Two of three controllers are down with their logs intact. They are started, newest log first.
scenario: controllers_down
title: A majority of the KRaft controllers is down, with intact logs

cluster:
  name: kafka-prod
  brokers: 3
  nodes:
    controller1: { roles: [kraft_controller], service: kafka_controller }
    controller2: { roles: [kraft_controller], service: kafka_controller }
    controller3: { roles: [kraft_controller], service: kafka_controller }

timeline:
  - { at: 20s, kill: controller1 }
  - { at: 40s, kill: controller2 }

answers:
  - { kraft_log: metadata_dir, last_epoch: 7, last_offset: 41850 }
  - { kraft_log: metadata_dir, on: controller1, last_epoch: 6, last_offset: 41290 }
  - { ssh: try-backup }

people:
  ada: { roles: [sre], answer: grant, after: 2m }

start: on_trigger
until: 3h
