// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeZooKeeper
import RunActions
package import RunPlan
package import RunVocabulary

/// A way in which the configured directories of a running server are not those that it uses.
package enum DiskFault: Hashable, Sendable {
    /// A ZooKeeper member has this `dataLogDir`, and its node has no `log_dir`.
    case unconfiguredLogs(String)
    /// A ZooKeeper member serves znodes, and no record of them is found.
    case emptyMember
    /// A Kafka server runs, and a directory of its labels is empty; with the probe's words.
    case emptyDirectory(String)
}

extension LiveProbeRunner {
    /// Compares a running server with the reading of its disk; a server that is down or cannot be read has no fault.
    package func diskFaults(of node: Node, in inventory: Inventory, _ timeout: Milliseconds) async -> [DiskFault] {
        var faults: [DiskFault?] = []
        for server in node.servers where server.ssh != nil && server.isKafkaServer {
            faults.append(
                server.isMemberOnly
                    ? await self.fault(ofMember: server, in: inventory, timeout)
                    : await self.fault(ofKafka: server, in: inventory, timeout)
            )
        }
        return faults.compactMap { $0 }
    }

    private func fault(ofMember node: Node, in inventory: Inventory, _ timeout: Milliseconds) async -> DiskFault? {
        guard node.dataDir != nil, let summary = await self.summary(of: node, in: inventory, timeout) else {
            return nil
        }
        if node.logDir == nil, let paths = await self.memberPaths(of: node, in: inventory, timeout),
            paths.logs != paths.data
        {
            return .unconfiguredLogs(paths.logs)
        }
        guard summary.hasEmptyTree == false else {
            return nil
        }
        var node = node
        node.logDir = node.logDir ?? node.dataDir
        return await self.readDisk(of: node, in: inventory, timeout).hasNoRecord ? .emptyMember : nil
    }

    private func fault(ofKafka node: Node, in inventory: Inventory, _ timeout: Milliseconds) async -> DiskFault? {
        let paths = ["log_dirs", "metadata_dir"].compactMap { node.labels[$0] }.joined(separator: ",")
        guard !paths.isEmpty,
            await self.askTCP(node.kafkaPortName(asking: [.metadata]), of: node, timeout)["open"] == .bool(true)
        else {
            return nil
        }
        let call = ProbeCall(.kafkaStorage, ["directories": paths])
        let facts = await self.askKafkaStorage(call, of: node, in: inventory, timeout)
        return facts["has_data"] == .bool(false) ? .emptyDirectory(facts["details"]?.text ?? "") : nil
    }
}
