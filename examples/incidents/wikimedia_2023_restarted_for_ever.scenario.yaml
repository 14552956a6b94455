# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A mirror crashes shortly after each start. (Wikimedia, 27 September 2023)
scenario: wikimedia_2023_restarted_for_ever
title: A crashing service is restarted forever
cluster:
  name: kafka-main
  brokers: 3
  nodes:
    mirror1: { roles: [consumer], service: consumer, state: down }
answers:
  - { kafka_group: mirror, state: empty, lag: 830000 }
  - { ssh: [systemctl, is-active], exit_status: 3, stdout: inactive }
start: { at: 30s }
parameters: { group: mirror }
until: 24h
