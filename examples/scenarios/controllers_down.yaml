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
  - { ssh: metadata-log, stdout: "epoch 0000000007 segment 00000000000000041290 size 00000000081920" }
  - { ssh: metadata-log, on: controller1, stdout: "epoch 0000000006 segment 00000000000000041290 size 00000000040960" }

people:
  ada: { roles: [sre], answer: grant, after: 2m }

start: on_trigger
until: 3h
