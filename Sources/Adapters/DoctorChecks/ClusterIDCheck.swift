// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
import LiveProbes
import ProbeZooKeeper
package import Probes
package import RunPlan
package import RunVocabulary

/// Checks for `doctor` that ZooKeeper holds the cluster id that the runbooks validate after a repair.
package enum ClusterIDCheck {
    /// The number of members that are asked; one answer is enough.
    private static let memberLimit = 7

    /// The result of the check, or `nil` if the inventory has no ZooKeeper members.
    package static func finding(
        in inventory: Inventory,
        using prober: SocketProber,
        timeout: Milliseconds
    ) async -> Finding? {
        let probes = inventory.nodes.filter { $0.has(.zookeeper) }.prefix(self.memberLimit)
            .compactMap { ZooKeeperProbe(of: $0, in: inventory, timeout: timeout) }
        guard !probes.isEmpty else {
            return nil
        }
        let answers = await withTaskGroup(of: ZooKeeperAnswers.ClusterID?.self) { group in
            for probe in probes {
                group.addTask { await probe.ask([.clusterID], using: prober).clusterID }
            }
            return await group.reduce(into: [ZooKeeperAnswers.ClusterID?]()) { $0.append($1) }
        }
        if let worst = answers.compactMap({ self.finding(for: $0, inventory) }).max(by: { $0.grade < $1.grade }) {
            return worst
        }
        let errors = answers.compactMap { if case .failed(let error) = $0 { error.description } else { nil } }
        let detail = "the cluster id was not checked, because it could not be read from any member"
        return Finding("zookeeper", .unknown, detail + (errors.min().map { " (\($0))" } ?? ""))
    }

    private static func finding(for answer: ZooKeeperAnswers.ClusterID?, _ inventory: Inventory) -> Finding? {
        switch answer {
        case .found(let id) where inventory.clusterID.isEmpty:
            let detail = "the configuration has no cluster.id, so the ZooKeeper runbooks cannot validate a repair"
            return Finding("zookeeper", .note, detail, remedy: "set cluster.id to \(id)")
        case .found(let id) where id != inventory.clusterID:
            let detail = "the ensemble holds the cluster id \(id), but cluster.id is \(inventory.clusterID)"
            return Finding("zookeeper", .wrong, detail, remedy: "check cluster.id and cluster.zookeeper_chroot")
        case .found: return Finding("zookeeper", .fine, "the ensemble holds the configured cluster id")
        case .absent(let missing):
            // An ensemble that Kafka does not use has no cluster id.
            let isForKafka =
                missing.foundUnder != nil || !missing.chroot.isEmpty || !inventory.clusterID.isEmpty
                || inventory.nodes.contains { $0.has(.kafkaBroker) }
            return Finding("zookeeper", isForKafka ? .wrong : .note, missing.summary, remedy: missing.fix)
        case .failed, nil: return nil
        }
    }
}
