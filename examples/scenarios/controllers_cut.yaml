# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Two of three controllers are unreachable. They may still have a leader, so no action is taken.
scenario: controllers_cut
title: A majority of the KRaft controllers is unreachable

cluster:
  name: kafka-prod
  brokers: 3
  nodes:
    controller1: { roles: [kraft_controller], service: kafka_controller }
    controller2: { roles: [kraft_controller], service: kafka_controller }
    controller3: { roles: [kraft_controller], service: kafka_controller }

timeline:
  - { at: 20s, cut: [controller1, controller2] }

start: { at: 2m }
until: 3h
