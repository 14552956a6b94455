# Written by 'selfheal init --kafka': KRaft, 3 brokers, 3 controllers (Kafka 3.9).
# Put your own values into selfheal.yaml, which overrides this file. You can then replace it when the cluster changes.

cluster:
  id: oGbGuaCksnz6VyOX5iY9BS
  kafka_brokers:
    - { name: kafka1, host: "127.0.41.11", port: 9092, id: 1, rack: r1, labels: { log_dirs: "/tmp/selfheal-kraft/hosts/kafka1/data/1" } }
    - { name: kafka2, host: "127.0.41.12", port: 9092, id: 2, labels: { log_dirs: "/tmp/selfheal-kraft/hosts/kafka2/data/1" } }
    - { name: kafka3, host: "127.0.41.13", port: 9092, id: 3, rack: r3, labels: { log_dirs: "/tmp/selfheal-kraft/hosts/kafka3/data/1" } }
  kraft_controllers:
    - { name: controller11, host: "127.0.41.21", port: 9093, id: 11, labels: { metadata_dir: "/tmp/selfheal-kraft/hosts/controller1/metadata" } }
    - { name: controller12, host: "127.0.41.22", port: 9093, id: 12, labels: { metadata_dir: "/tmp/selfheal-kraft/hosts/controller2/metadata" } }
    - { name: controller13, host: "127.0.41.23", port: 9093, id: 13, labels: { metadata_dir: "/tmp/selfheal-kraft/hosts/controller3/metadata" } }

monitoring:
  # The canary is off: the broker does not report the login's rights on the topic 'selfheal-canary'
  # Add kafka_canary to write and read a record through each broker, as clients do.
  monitors: [kafka_cluster]

watch:
  # Each of these asks for an approval before it starts, unless 'unattended_repairs' applies.
  runbooks:
    - builtin:restart_service
    - builtin:cascade_failure
    - builtin:kraft_quorum_loss
    - builtin:under_replicated_partitions
    - builtin:broker_disk_full
    - builtin:consumer_lag
    - builtin:replace_broker_disk
    - builtin:recover_offline_partitions
    - builtin:restore_preferred_leaders
    - builtin:clear_reassignment
    - builtin:abort_hanging_transaction
  # Only an operator starts these.
  manual:
    - builtin:rolling_restart_kafka
    - builtin:rolling_restart_controllers
    - builtin:drain_broker

settings:
  one_runbook_per_incident: true
  bootstrap: "127.0.41.11:9092,127.0.41.12:9092,127.0.41.13:9092"
