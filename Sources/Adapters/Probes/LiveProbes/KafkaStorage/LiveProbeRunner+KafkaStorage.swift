// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The `kafka_storage` probe.
extension LiveProbeRunner {
    /// The bytes of output that are read, which is enough for several hundred directories.
    private static let storageOutputLimit = 64 << 10

    /// Reads the log directories; `problem` is empty exactly if `has_data` is known.
    func askKafkaStorage(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let node else {
            return ["problem": .string("the probe needs a target")]
        }
        // Kafka allows spaces around the commas of log.dirs.
        let paths = (call["directories"] ?? node.labels["log_dirs"] ?? "").split(separator: ",")
            .map { String($0.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed()) }
            .filter { !$0.isEmpty }
        guard !paths.isEmpty else {
            return ["problem": .string("its log directories are not configured (set the label 'log_dirs')")]
        }
        let site = KafkaTools.files.site(on: node, in: inventory)
        let words = site.command(
            ["sh", "-c", LogDirectory.script, "kafka-storage", paths.joined(separator: ",")],
            timeout: timeout
        )
        let reader = node.becoming(site.become.map { .user($0) })
        let reply = await self.keeping(Self.storageOutputLimit).askSSH(words, of: reader, timeout)
        guard case .string(let output) = reply["stdout"] else {
            return reply
        }
        let lines = output.split(separator: "\n")
        guard reply["exit_status"] == .int(0), reply[OutputLimit.cutFact] == nil, lines.count == paths.count else {
            return ["problem": .string("the check of the log directories is incomplete: \(Self.failure(reply))")]
        }
        let directories = zip(paths, lines).map { LogDirectory($0, line: $1) }
        // Without configured ids, the directories must agree with each other.
        let nodeID = node.id ?? directories.compactMap(\.nodeID).first
        let clusterID = Self.clusterID(in: inventory, beside: node) ?? directories.compactMap(\.clusterID).first
        let contents = directories.map { $0.content(nodeID: nodeID, clusterID: clusterID) }
        let sentences = zip(directories, contents).map { $0.sentence(for: $1) }
        let problems = zip(sentences, contents).filter { $1 != .own && $1 != .empty }.map(\.0)
        let usages = directories.compactMap(\.usedPercent)

        var facts = reply.filter { ["answered", "latency"].contains($0.key) }
        facts["has_data"] = problems.isEmpty ? .bool(!contents.contains(.empty)) : nil
        facts["used_percent"] = usages.count == paths.count ? usages.max().map { .int($0) } : nil
        facts["details"] = .string(sentences.joined(separator: "; "))
        facts["problem"] = .string(problems.joined(separator: "; "))
        return facts
    }
}
