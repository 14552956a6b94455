# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A broker is restarted correctly, but clients without a timeout pile up on it and the API goes down. (Wikimedia, 28
# January 2016)
scenario: wikimedia_2016_clients_pile_up
title: A rolling restart continues while clients fail
cluster: { name: kafka-prod, zookeeper: 3, brokers: 4 }
answers:
  - { ssh: canary }
  - { ssh: canary, from: 1m, exit_status: 1, stderr: "p99 of the API: 31 s" }
parameters: { canary: /opt/kafka/canary }
start: { at: 10s }
until: 12h
