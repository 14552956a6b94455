# Written by 'selfheal init --kafka': KRaft, 3 brokers, 3 controllers.
# Put your own values into selfheal.yaml, which overrides this file. You can then replace it when the cluster changes.

cluster:
  id: HyFLmoTcQLmIjtOsCJGKcz
  kafka_brokers:
    - { name: kafka1, host: "127.0.134.11", port: 9092, id: 1, rack: r1, labels: { log_dirs: "/tmp/selfheal-fixtures/lab/hosts/kafka1/data/1" } }
    - { name: kafka2, host: "127.0.134.12", port: 9092, id: 2, labels: { log_dirs: "/tmp/selfheal-fixtures/lab/hosts/kafka2/data/1" } }
    - { name: kafka3, host: "127.0.134.13", port: 9092, id: 3, rack: r3, labels: { log_dirs: "/tmp/selfheal-fixtures/lab/hosts/kafka3/data/1" } }
  kraft_controllers:
    - { name: controller11, host: "127.0.134.21", port: 9093, id: 11, labels: { metadata_dir: "/tmp/selfheal-fixtures/lab/hosts/controller1/metadata" } }
    - { name: controller12, host: "127.0.134.22", port: 9093, id: 12, labels: { metadata_dir: "/tmp/selfheal-fixtures/lab/hosts/controller2/metadata" } }
    - { name: controller13, host: "127.0.134.23", port: 9093, id: 13, labels: { metadata_dir: "/tmp/selfheal-fixtures/lab/hosts/controller3/metadata" } }

monitoring:
  # These monitors report symptoms to the triggers of the runbooks. They do not decide whether a node is up.
  monitors:
    - name: partitions
      roles: [kafka_broker]
      kafka: { ask: [replication, process, throttles, transactions] }
      interval: 20s
      timeout: 15s
      symptoms:
        starting: "!result.answered && !result.exited"
        unregistered: "!result.registered"
        hung: result.hung
        lagging_follower: result.lagging_replicas > result.offline_replicas
        offline_directory: result.offline_replicas > 0
        offline_partitions: result.offline > 0
        displaced_leaders: result.displaced_leaders > 0
        reassigning: result.reassigning > 0
        stalled_reassignment: result.stalled_moves > 0
        throttled: result.throttled
        hanging_transaction: size(result.hanging_transactions) > 0
    - name: consumers
      roles: [kafka_broker]
      kafka: { ask: [lag] }
      interval: 30s
      timeout: 20s
      symptoms:
        lagging_group: "result.lag_seconds > 600 ? result.lag_group : ''"
    - name: disk
      roles: [kafka_broker]
      ssh:
        command:
          - sh
          - -c
          - |
            set -f; IFS=,; most=0; empty=false
            for directory in $1; do
              table=$(df -P -- "$directory") && ls -- "$directory" >/dev/null || exit 2
              used=$(echo "$table" | awk 'NR == 2 { print $5 + 0 }')
              [ "$used" -le "$most" ] || most=$used
              [ -e "$directory/meta.properties" ] || empty=true
            done
            printf 'used=%s\nempty=%s\n' "$most" "$empty"
          - disk-state
          - $${{ target.labels.log_dirs }}
      outputs: { used: { type: int }, empty: { type: bool } }
      interval: 20s
      timeout: 15s
      symptoms:
        disk_full: result.outputs.used >= 90
        empty_disk: result.outputs.empty

watch:
  # Each of these asks for an approval before it starts.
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
  bootstrap: "127.0.134.11:9092,127.0.134.12:9092,127.0.134.13:9092"
