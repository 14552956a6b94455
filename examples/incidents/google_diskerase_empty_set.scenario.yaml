# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The set of machines to erase is empty, and an empty set is treated as all machines. (Google, Diskerase)
scenario: google_diskerase_empty_set
title: An empty selection is treated as all nodes
cluster: { name: kafka-prod, zookeeper: 3, brokers: 5, partitions: 300 }
parameters: { node: kafka9 }
start: { at: 10s }
until: 1h
