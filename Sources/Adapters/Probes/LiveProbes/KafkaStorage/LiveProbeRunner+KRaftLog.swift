// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The `kraft_log` probe.
extension LiveProbeRunner {
    /// Reads a controller's metadata log; `problem` is empty exactly if `data` is known.
    func askKRaftLog(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let node else {
            return .failed(.unconfigured, "the probe needs a target")
        }
        // With an empty path, the script would read the home directory and find no log.
        guard let path = call["directory"] ?? node.metadataDirectory, !path.isEmpty else {
            return .failed(.unconfigured, "its metadata directory is not configured (set the label 'metadata_dir')")
        }
        let reply = await self.keeping(MetadataLogListing.outputLimit)
            .readFiles(with: [MetadataLogListing.script, "kraft-log", path], on: node, in: inventory, timeout)
        guard case .string(let output) = reply["stdout"] else {
            return reply
        }
        let isWhole = reply["exit_status"] == .int(0) && reply[OutputLimit.cutFact] == nil
        let log =
            (isWhole ? MetadataLogListing(output) : nil)?.log(in: path)
            ?? .unknown("\(path) cannot be read: \(Self.failure(reply))")
        return reply.filter { ["answered", "latency"].contains($0.key) }
            .merging(["problem": .string("")]) { $1 }.merging(log.facts) { $1 }
    }
}

extension Node {
    /// The directory of its metadata log, which Kafka keeps in the first log directory by default.
    var metadataDirectory: String? {
        self.labels["metadata_dir"] ?? self.kafkaLogDirectories.first
    }
}
