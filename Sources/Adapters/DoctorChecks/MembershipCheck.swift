// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
package import LiveProbes
import RunActions
package import RunPlan
import RunVocabulary

/// Reports for `doctor` the brokers that could be cut off from their quorum without the assessment noticing.
package enum MembershipCheck {
    /// Returns one note for each reason; none if all assessed brokers are watched.
    package static func findings(in inventory: Inventory, using runner: LiveProbeRunner) async -> [Finding] {
        var checked: Set<NodeName> = []
        var brokers: [MembershipGap: [NodeName]] = [:]
        for node in inventory.nodes where node.has(.kafkaBroker) && !checked.contains(node.name) {
            guard let monitor = node.symptomMonitors?.first(where: { $0.probe == .kafka(ask: [.assessment]) }) else {
                continue
            }
            let cluster = inventory.cluster(of: node)
            checked.formUnion(LiveProbeRunner.servers(beside: node, in: cluster).map(\.name))
            let timeout = monitor.timeout ?? Inventory.probeTimeout
            for (name, gap) in await runner.membershipGaps(beside: node, in: cluster, timeout) {
                brokers[gap, default: []].append(name)
            }
        }
        return brokers.map { self.finding(about: $0.value.sorted(), $0.key) }.sorted { $0.detail < $1.detail }
    }

    private static func finding(about brokers: [NodeName], _ gap: MembershipGap) -> Finding {
        let (reason, remedy) = self.explanation(of: gap)
        let detail =
            "the membership of \(brokers.abbreviatedList) is not watched, because \(reason.printable); "
            + "a broker that is cut off from its quorum can look healthy"
        return Finding("monitors", .note, detail, remedy: remedy)
    }

    private static func explanation(of gap: MembershipGap) -> (reason: String, remedy: String) {
        switch gap {
        case .noBrokerID: ("the configuration has no 'id'", "give each broker its 'id'")
        case .noQuorumConfigured:
            (
                "the configuration lists no ZooKeeper member, and the brokers do not use KRaft",
                "if the cluster uses ZooKeeper, list its members under cluster.zookeeper_nodes"
            )
        case .otherCluster:
            ("the quorum has the id of another cluster", "check cluster.id and cluster.zookeeper_chroot")
        case .missingZnode(let path): ("ZooKeeper has no znode \(path)", "check cluster.zookeeper_chroot")
        case .forbidden(let words):
            (
                "an ACL in ZooKeeper forbids the read (\(words))",
                "let Selfheal read the znodes /cluster/id and /brokers/ids, or rely on the monitor kafka_canary"
            )
        case .unreadable(let words): (words, "check that the quorum works, and that this machine may query it")
        }
    }
}
