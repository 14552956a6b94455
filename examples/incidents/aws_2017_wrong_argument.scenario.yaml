# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# An operator wants to restart one server, but the name entered matches many. (AWS S3, 28 February 2017)
scenario: aws_2017_wrong_argument
title: A name matches more servers than intended
cluster: { name: kafka-prod, zookeeper: 3, brokers: 15, partitions: 300 }
durations: { start_broker: 40s, stop_broker: 10s, catch_up: 30s }
timeline: [{ at: 5s, hang: kafka1 }]
people: { dana: { roles: [sre], answer: grant, after: 2m } }
parameters: { node: kafka1 }
start: { at: 10s }
until: 2h
