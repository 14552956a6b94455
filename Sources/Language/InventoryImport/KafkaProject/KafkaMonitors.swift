// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The monitors that `init --kafka` writes, whose symptoms start the built-in Kafka runbooks.
enum KafkaMonitors {
    /// The section `monitoring`, with the monitors of the brokers.
    static let section = #"""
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
                refused_writes: result.under_min_isr > 0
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
              kafka_storage: {}
              interval: 20s
              timeout: 15s
              symptoms:
                disk_full: result.used_percent >= 90
                empty_disk: "!result.has_data"
        """#

    /// A further entry of that section, for a project with Connect workers.
    static let connectors = #"""
            - name: connectors
              roles: [kafka_connect]
              http: { port: main, path: "/connectors?expand=status" }
              max_output: 4MiB
              interval: 20s
              timeout: 15s
              symptoms:
                failed_task: >-
                  result.json.exists(c, result.json[c].status.connector.state == 'FAILED'
                  || result.json[c].status.tasks.exists(t, t.state == 'FAILED'))
        """#
}
