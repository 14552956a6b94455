# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Four healthy brokers with no reassignment in progress, each of which is restarted.
scenario: roll_brokers
title: A rolling restart of four healthy brokers

cluster:
  name: kafka-prod
  zookeeper: 3
  brokers: 4

durations:
  start_broker: { min: 20s, max: 4m }      # log loading time varies
  catch_up: { min: 10s, max: 3m }

start: { at: 10s }
until: 12h
