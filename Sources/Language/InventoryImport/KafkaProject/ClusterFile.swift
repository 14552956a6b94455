// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaSurvey
import RunPlan
import RunVocabulary

/// The file with the nodes of a surveyed cluster, their monitors, and the runbooks that fit them.
struct ClusterFile {
    /// The most brokers in the setting `bootstrap`.
    private static let bootstrapLimit = 5

    let survey: ClusterSurvey
    let nodes: SurveyedNodes

    var text: String {
        let head = [
            "# Written by 'selfheal init --kafka': \(self.nodes.summary).",
            "# Put your own values into \(KafkaProject.sitePath), which overrides this file. You can then replace it when the cluster changes.",
        ]
        let sections = [
            head + KafkaProject.comment("Could not be read:", self.nodes.gaps), self.cluster, self.monitors,
            self.watch, self.values,
        ]
        return sections.map { $0.joined(separator: "\n") + "\n" }.joined(separator: "\n")
    }

    private var cluster: [String] {
        let chroot = self.survey.isKRaft ? nil : self.survey.settings?.zooKeeper?.chroot
        let fields: FlowYAML.Fields = [
            ("id", self.survey.clusterID.map(FlowYAML.scalar)), ("zookeeper_chroot", chroot.map(FlowYAML.scalar)),
        ]
        var lines = ["cluster:"] + FlowYAML.entries(fields).map { "  \($0)" }
        for list in ImportedNode.List.allCases {
            lines += self.nodes.entries[list].map { ["  \(list.rawValue):"] + $0.map { "    - \($0)" } } ?? []
        }
        return lines
    }

    private var monitors: [String] {
        let off = [
            "  # Add kafka_canary to write and read a record through each broker, as clients do.",
            "  monitors: [kafka_cluster]",
        ]
        switch self.survey.canary {
        case .on(let topic, _):
            return [
                "monitoring:",
                "  # kafka_canary writes a record to the topic '\(topic)' through each broker, and reads it back.",
                "  monitors: [kafka_cluster, kafka_canary]",
            ]
        case .declined: return ["monitoring:"] + off
        case .off(let reason): return ["monitoring:", "  # The canary is off: \(SurveyedNodes.line(reason))"] + off
        }
    }

    private var watch: [String] {
        let (hasMembers, hasControllers) = (self.nodes.has(.zookeeper), self.nodes.has(.controllers))
        let seesReplicas = self.answers(.replication)
        let watched: [(name: String, fits: Bool)] = [
            ("restart_service", seesReplicas), ("cascade_failure", seesReplicas), ("zookeeper_quorum_loss", hasMembers),
            ("kraft_quorum_loss", hasControllers), ("under_replicated_partitions", seesReplicas),
            ("broker_disk_full", seesReplicas),
            ("consumer_lag", seesReplicas), ("replace_broker_disk", seesReplicas),
            ("recover_offline_partitions", seesReplicas),
            ("restore_preferred_leaders", seesReplicas), ("clear_reassignment", seesReplicas),
            ("abort_hanging_transaction", seesReplicas && self.answers(.transactions)),
            ("restart_connect_tasks", self.nodes.has(.other)),
        ]
        let manual: [(name: String, fits: Bool)] = [
            ("rolling_restart_kafka", seesReplicas), ("rolling_restart_zookeeper", hasMembers),
            ("rolling_restart_controllers", hasControllers), ("drain_broker", seesReplicas),
        ]
        let entries = { (key: String, runbooks: [(name: String, fits: Bool)]) -> [String] in
            let lines = runbooks.filter(\.fits).map { "    - builtin:\($0.name)" }
            return ["  \(key):\(lines.isEmpty ? " []" : "")"] + lines
        }
        return [
            "watch:", "  # Each of these asks for an approval before it starts, unless 'unattended_repairs' applies.",
        ] + entries("runbooks", watched)
            + ["  # Only an operator starts these."] + entries("manual", manual)
    }

    private func answers(_ query: KafkaProbeSpec) -> Bool {
        self.survey.unsupported[query.rawValue] == nil
    }

    private var values: [String] {
        let servers = self.survey.brokers.prefix(Self.bootstrapLimit).map {
            "\(WebURL.bracketed($0.address.host)):\($0.address.port)"
        }
        let session = self.survey.isKRaft ? nil : self.survey.settings?.zooKeeperSessionTimeout
        let fields: FlowYAML.Fields = [
            ("one_runbook_per_incident", "true"), ("bootstrap", FlowYAML.scalar(servers.joined(separator: ","))),
            ("zookeeper_session_timeout", session.map { "\($0)" }),
        ]
        let folder = self.survey.sharedMetadataDirectory.map(FlowYAML.scalar)
        return ["settings:"] + FlowYAML.entries(fields).map { "  \($0)" }
            + (folder.map { ["defaults:", "  kraft_quorum_loss: { metadata_folder: \($0) }"] } ?? [])
    }
}
