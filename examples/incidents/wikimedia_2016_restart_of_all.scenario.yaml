# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Configuration management restarts every ZooKeeper node at once to raise a connection limit. (Wikimedia, 8 June 2016)
scenario: wikimedia_2016_restart_of_all
title: A change restarts every ZooKeeper node at once
cluster: { name: main-eqiad, zookeeper: 3, brokers: 3 }
start: { at: 10s }
until: 1h
