// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import RunPlan
import RunVocabulary

/// Learns the directories that the configuration does not name, and reads them once their server is down.
extension KafkaObserver {
    private static let directoriesLifetime = Duration.seconds(60)

    /// Lets a monitor ask the running servers.
    func learnDirectories(of servers: [Server]) async {
        let now = ContinuousClock.now
        let isDue = self.runner.kafkaMemory.update(self.key) { seen in
            guard self.isMonitor, seen.directoriesReadAt.map({ now - $0 > Self.directoriesLifetime }) ?? true else {
                return false
            }
            seen.directoriesReadAt = now
            return true
        }
        let running = isDue ? servers.indices.filter { servers[$0].isUp && self.nodes[$0].ssh != nil } : []
        let timeout = Milliseconds(self.timeout.count / 8)
        _ = await self.each(running.indices) { index in
            let node = self.nodes[running[index]]
            if node.isMemberOnly, node.logDir == nil {
                await self.runner.logDirectory(of: node, in: self.inventory, timeout)
            } else if node.has(.kafkaBroker), node.labels["log_dirs"] == nil {
                let probe = try? self.runner.probe(of: node, asking: [.metadata], in: self.inventory, timeout)
                let paths = await probe?.logDirectories(using: self.runner.prober) ?? []
                if !paths.isEmpty, paths.allSatisfy({ $0.hasPrefix("/") }) {
                    self.runner.learned.remember(paths.joined(separator: ","), .brokerLogs, of: node)
                }
            }
        }
    }

    /// Reads the directories that a broker without the label `log_dirs` has named, or returns `nil` if that tells nothing.
    ///
    /// The paths are those that the broker sees, and its host may have others.
    func learnedStorage(of node: Node, _ timeout: Milliseconds) async -> [String: Fact]? {
        guard let paths = self.runner.learned.text(.brokerLogs, of: node) else {
            return nil
        }
        var node = node
        node.labels["log_dirs"] = paths
        let all = ([paths] + [node.labels["metadata_dir"]].compactMap { $0 }).joined(separator: ",")
        let call = ProbeCall(.kafkaStorage, ["directories": all])
        let facts = await self.runner.askKafkaStorage(call, of: node, in: self.inventory, timeout)
        let lacksRecords = facts["lacking_partitions"].map { $0 != .strings([]) } == true
        return facts["has_data"] != nil || lacksRecords ? facts : nil
    }
}
