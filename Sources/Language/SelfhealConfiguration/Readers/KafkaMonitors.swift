// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// The monitors behind the words `kafka_cluster` and `kafka_canary`, whose symptoms start the built-in Kafka runbooks.
package enum KafkaMonitors {
    /// The name of the monitor that decides which runbook an incident belongs to.
    package static let assessment = "assessment"

    /// The names of the assessment's symptoms.
    package static let assessedSymptoms: Set<String> = {
        let monitors = YAMLDocument.parse(SourceFile(path: assessment, text: cluster)).root?.sequence
        return Set(monitors?.first?["symptoms"]?.mapping?.map(\.key.text) ?? [])
    }()

    /// The assessment's timeout exceeds its interval, because most of its rounds only check the ports.
    static let cluster = #"""
        - name: assessment
          roles: [kafka_broker, kraft_controller, zookeeper]
          kafka: { ask: [assessment] }
          interval: 3s
          timeout: 12s
          symptoms:
            finding: result.evidence
            crashed: result.finding == 'crashed'
            repair: result.repair
            objection: result.objection
            focus: result.focus
            sick_leader: "result.finding == 'sick_leader' ? result.evidence : ''"
            cut_off: "result.finding == 'cut_off' ? result.evidence : ''"
            unknown_broker: result.unknown_brokers.exists(b, true)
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

    static let canary = #"""
        - name: canary
          roles: [kafka_broker]
          kafka_canary: {}
          interval: 20s
          timeout: 15s
          symptoms:
            refused_clients: "result.refuses_clients ? 'the canary fails on ' + target.name + ': ' + result.problem : ''"
        """#
}
