// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The `kafka_storage` probe.
extension LiveProbeRunner {
    /// The bytes of output that are read, which is enough for the names of about 100,000 partitions.
    private static let storageOutputLimit = 4 << 20
    private static let lackingLimit = 10

    /// Reads the log directories; `problem` is empty exactly if `has_data` is known.
    func askKafkaStorage(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let node else {
            return .failed(.unconfigured, "the probe needs a target")
        }
        // Kafka allows spaces around the commas of log.dirs.
        let paths = (call["directories"] ?? node.labels["log_dirs"] ?? "").split(separator: ",")
            .map { String($0.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed()) }
            .filter { !$0.isEmpty }
        guard !paths.isEmpty else {
            return .failed(.unconfigured, "its log directories are not configured (set the label 'log_dirs')")
        }
        let expected = self.expectedRecords(of: node, in: inventory, paths)
        let script = [
            LogDirectory.script, "kafka-storage", paths.joined(separator: ","), expected.isEmpty ? "" : "all",
        ]
        let reply = await self.keeping(Self.storageOutputLimit).readFiles(
            with: script,
            on: node,
            in: inventory,
            timeout
        )
        guard case .string(let output) = reply["stdout"] else {
            return reply
        }
        let lines = output.split(separator: "\n")
        guard reply["exit_status"] == .int(0), reply[OutputLimit.cutFact] == nil, lines.count == paths.count else {
            return .failed(.incomplete, "the check of the log directories is incomplete: \(Self.failure(reply))")
        }
        let directories = zip(paths, lines).map { LogDirectory($0, line: $1) }
        // Without configured ids, the directories must agree with each other.
        let nodeID = node.id ?? directories.compactMap(\.nodeID).first
        let clusterID = Self.clusterID(in: inventory, beside: node) ?? directories.compactMap(\.clusterID).first
        let contents = directories.map { $0.content(nodeID: nodeID, clusterID: clusterID) }
        let sentences = zip(directories, contents).map { $0.sentence(for: $1) }
        var problems = zip(sentences, contents).filter { $1 != .own && $1 != .empty }.map(\.0)
        // A format restores the ids. Retention also empties partitions, so missing records prove no loss.
        let lacking =
            contents.allSatisfy { $0 == .own } ? expected.subtracting(directories.flatMap(\.partitions)).sorted() : []
        if let first = lacking.first {
            let others = lacking.count > 1 ? " and \((lacking.count - 1).counted("other partition"))" : ""
            problems.append("its disks have no records of \(first)\(others), which had some when last seen")
        }
        let usages = directories.compactMap(\.usedPercent)

        var facts = reply.filter { ["answered", "latency"].contains($0.key) }
        facts["has_data"] = problems.isEmpty ? .bool(!contents.contains(.empty)) : nil
        facts["lacking_partitions"] = .strings(Array(lacking.prefix(Self.lackingLimit)))
        facts["used_percent"] = usages.count == paths.count ? usages.max().map { .int($0) } : nil
        facts["details"] = .string(sentences.joined(separator: "; "))
        facts["problem"] = .string(problems.joined(separator: "; "))
        return facts
    }

    /// Returns the partitions that a broker which is down should have records of, if `paths` has all its directories.
    private func expectedRecords(of node: Node, in inventory: Inventory, _ paths: [String]) -> Set<String> {
        guard node.has(.kafkaBroker), let id = node.id.flatMap({ Int32(exactly: $0) }),
            !node.kafkaLogDirectories.isEmpty, node.kafkaLogDirectories.allSatisfy(paths.contains)
        else {
            return []
        }
        let key = Self.key(of: Self.servers(beside: node, in: inventory).flatMap(\.servers), in: inventory)
        return self.kafkaMemory.update(key) { $0.records.expected(on: id) }
    }

    /// Runs a script with its name and arguments on the host of a Kafka server, as the user who may read its files.
    func readFiles(
        with script: [String],
        on node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let site = KafkaTools.files.site(on: node, in: inventory)
        let words = site.command(["sh", "-c"] + script, timeout: timeout)
        return await self.askSSH(words, of: node.becoming(site.become.map { .user($0) }), timeout)
    }
}
