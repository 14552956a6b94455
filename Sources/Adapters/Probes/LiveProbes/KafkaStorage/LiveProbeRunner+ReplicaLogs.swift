// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import RunVocabulary

/// Reads where the logs of a broker's partitions end.
extension LiveProbeRunner {
    /// The bytes that are read from the end of a segment, in turn, until they have a whole batch.
    private static let tailLengths = [4 << 10, 64 << 10, 2 << 20]
    /// The bytes of segments, and the number of their names, in one command.
    private static let (tailBytes, tailFiles) = (4 << 20, 300)

    /// Returns the logs, with the ends that could be read within the time, or `nil` if a directory could not be listed.
    func replicaLogs(
        of partitions: Set<String>?,
        on node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: ReplicaLog]? {
        let (runner, deadline) = (self.keeping(2 * Self.tailBytes), ContinuousClock.now + timeout.duration)
        func output(_ script: [String]) async -> String? {
            guard case let left = deadline - .now, left > .zero else {
                return nil
            }
            let reply = await runner.readFiles(with: script, on: node, in: inventory, Milliseconds(left))
            return reply["exit_status"] == .int(0) && reply[OutputLimit.cutFact] == nil ? reply["stdout"]?.text : nil
        }
        var listings: [(path: String, listing: PartitionListing)] = []
        for path in node.kafkaLogDirectories {
            guard let text = await output([PartitionListing.script, "kafka-partitions", path]),
                let listing = PartitionListing(text, wanted: partitions)
            else {
                return nil
            }
            listings.append((path, listing))
        }
        for length in Self.tailLengths {
            let count = min(Self.tailBytes / length, Self.tailFiles)
            for (index, (path, listing)) in listings.enumerated() {
                for start in stride(from: 0, to: listing.unread.count, by: count) {
                    let segments = Array(listing.unread[start...].prefix(count))
                    let script = [PartitionListing.tailScript, "kafka-tails", path, "\(length)"] + segments.map(\.path)
                    guard let text = await output(script) else { continue }
                    listings[index].listing.take(text, lastBytes: length, of: segments)
                }
            }
        }
        return listings.isEmpty
            ? nil : listings.reduce(into: [:]) { $0.merge($1.listing.allLogs) { first, _ in first } }
    }
}
