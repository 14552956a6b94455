# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Two of three controllers are down, and their disks are empty. Nothing is started, and nothing is formatted.
scenario: controllers_lost
title: A majority of the KRaft controllers has lost its log

cluster:
  name: kafka-prod
  brokers: 3
  nodes:
    controller1: { roles: [kraft_controller], service: kafka_controller }
    controller2: { roles: [kraft_controller], service: kafka_controller }
    controller3: { roles: [kraft_controller], service: kafka_controller }

timeline:
  - { at: 20s, wipe: [controller1, controller2] }

people:
  ada: { roles: [sre], answer: grant, after: 2m }

start: on_trigger
until: 3h
