# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A cleanup step removes brokers in several zones at once. It had worked in a smaller environment. (Honeycomb, December
# 2025)
scenario: honeycomb_2025_parallel_removal
title: A cleanup removes brokers in several zones at once
cluster: { name: prod-eu, zookeeper: 3, brokers: 6, partitions: 600 }
start: { at: 10s }
until: 12h
