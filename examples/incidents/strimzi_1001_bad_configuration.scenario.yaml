# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A bad configuration is rolled out, and no node starts with it. (Strimzi #1001, #7685)
scenario: strimzi_1001_bad_configuration
title: A rollout continues with a configuration that does not start
cluster: { name: kafka-prod, zookeeper: 3, brokers: 3 }
durations: { start_member: 23h }
start: { at: 10s }
until: 24h
