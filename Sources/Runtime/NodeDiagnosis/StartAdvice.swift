// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary

/// Determines the objection to a manual start of a node, from the assessment that the runbooks use.
struct StartAdvice {
    let node: Node
    let inventory: Inventory
    /// `nil` if the node's cluster was not assessed.
    let assessment: KafkaAssessment?

    /// The facts `node.start_objection` and `node.start_runbook`, which are empty if nothing speaks against a start.
    var facts: [String: Fact] {
        let (objection, runbook) = self.advice ?? ("", "")
        return ["node.start_objection": .string(objection), "node.start_runbook": .string(runbook)]
    }

    private var advice: (objection: String, runbook: String)? {
        guard self.node.isKafkaServer else {
            return nil
        }
        let servers = self.assessment?.observations.servers ?? []
        guard let assessment = self.assessment,
            let server = servers.first(where: { $0.name == self.node.name && $0.port == .refused }),
            let finding = assessment.finding(of: server.name, preferringMember: server.isSecondOnNode)
        else {
            return ("the disk of \(self.node.name) was not checked", "restart_service")
        }
        let order = "other servers are down too, and the order of the starts can decide whether data is lost"
        let own = [.crashed, .stopped, .down].contains(finding.kind) ? finding.objection : finding.evidence
        let reasons = [servers.count { !$0.isUp } > 1 ? order : nil, own].compactMap { $0 }
        let runbook = self.runbook(for: finding, of: server)
        if reasons.isEmpty {
            return finding.repair == .start ? nil : ("its cluster is not ready for the start", runbook)
        }
        // A fault of its own data is the gravest reason.
        let isAboutData = [.emptyDisk, .unknownData].contains(finding.kind) || finding.dataRisk != nil
        return ((isAboutData ? reasons.reversed() : reasons).joined(separator: "; "), runbook)
    }

    private func runbook(for finding: KafkaFinding, of server: KafkaObservations.Server) -> String {
        let hasZooKeeper = self.inventory.cluster(of: self.node).nodes.contains { $0.has(.zookeeper) }
        return switch (self.assessment?.focus, finding.kind) {
        case (.quorum?, _): hasZooKeeper ? "zookeeper_quorum_loss" : "kraft_quorum_loss"
        case (.brokers?, _) where server.isBroker: "cascade_failure"
        case (_, .emptyDisk) where server.isBroker: "replace_broker_disk"
        case (_, .emptyDisk) where hasZooKeeper: "zookeeper_member_lost"
        case (_, .fullDisk) where server.isBroker: "broker_disk_full"
        default: "restart_service"
        }
    }
}
