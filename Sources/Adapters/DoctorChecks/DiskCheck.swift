// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Doctor
package import LiveProbes
package import RunPlan
import RunVocabulary

/// Reports for `doctor` the running servers whose data a repair would look for in the wrong directory.
package enum DiskCheck {
    /// The number of nodes that are read at once.
    private static let width = 32
    private static let timeout = Milliseconds.seconds(10)

    package static func findings(
        about nodes: [Node],
        in inventory: Inventory,
        using runner: LiveProbeRunner
    ) async -> [Finding] {
        await withTaskGroup(of: [Finding].self) { group in
            var findings: [Finding] = []
            for (index, node) in nodes.filter(\.isKafkaServer).enumerated() {
                if index >= self.width, let done = await group.next() { findings += done }
                group.addTask {
                    await runner.diskFaults(of: node, in: inventory.cluster(of: node), self.timeout)
                        .map { self.finding(about: node, $0) }
                }
            }
            for await done in group { findings += done }
            return findings.sorted { $0.subject < $1.subject }
        }
    }

    private static func finding(about node: Node, _ fault: DiskFault) -> Finding {
        let (detail, remedy): (String, String) =
            switch fault {
            case .unconfiguredLogs(let path):
                (
                    "ZooKeeper keeps its transaction logs in \(path.printable) (dataLogDir), which a backup would leave out",
                    "set 'log_dir' to that directory on the host"
                )
            case .emptyMember:
                (
                    "ZooKeeper serves data, but its disk reads as empty",
                    "set 'data_dir' to its dataDir, and 'log_dir' to its dataLogDir if it has one"
                )
            case .emptyDirectory(let words):
                (
                    "Kafka is running, but its disk reads as empty (\(words.printable))",
                    "set the label 'log_dirs' to its log.dirs, and 'metadata_dir' to its metadata.log.dir if it has one"
                )
            }
        return Finding(node.name.text, .wrong, detail, remedy: remedy)
    }
}
