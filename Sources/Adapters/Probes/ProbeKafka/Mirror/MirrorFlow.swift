// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One direction of MirrorMaker 2, and the names of its topics.
package struct MirrorFlow: Hashable, Sendable {
    /// The topic to which MirrorMaker writes heartbeats, on both clusters.
    static let heartbeats = "heartbeats"

    package var sourceAlias: String
    package var separator: String
    /// Whether topics keep their names, as with `IdentityReplicationPolicy`.
    package var keepsNames = false
    /// The topics as named on the source; empty for all.
    package var topics: [String] = []
    /// The consumer groups; empty for all that have checkpoints.
    package var groups: [String] = []

    package init(sourceAlias: String, separator: String = ".") {
        self.sourceAlias = sourceAlias
        self.separator = separator
    }

    private var prefix: String { self.sourceAlias + self.separator }

    /// The target's copy of the source's heartbeats, which has the prefix under both policies.
    var copiedHeartbeats: String { self.prefix + Self.heartbeats }

    /// The possible names of the checkpoint topic.
    var checkpoints: [String] { self.internalNames(self.sourceAlias, "checkpoints") }

    /// The possible names of the offset sync topic, which contain the alias of the cluster that does not hold it.
    func offsetSyncs(with alias: String) -> [String] { self.internalNames("mm2-offset-syncs", alias) }

    /// A setting of MirrorMaker decides whether internal topics use the separator or a dot.
    private func internalNames(_ first: String, _ second: String) -> [String] {
        Set([self.separator, "."]).sorted().map { [first, second, "internal"].joined(separator: $0) }
    }

    func nameOnTarget(_ topic: String) -> String {
        self.keepsNames ? topic : self.prefix + topic
    }

    /// Returns the source's name of a topic on the target, or `nil` if the topic holds no mirrored application data.
    func nameOnSource(_ topic: String) -> String? {
        guard self.keepsNames || topic.hasPrefix(self.prefix) else { return nil }
        let name = self.keepsNames ? topic : String(topic.dropFirst(self.prefix.count))
        guard self.topics.isEmpty else { return self.topics.contains(name) ? name : nil }
        let isInternal = [Self.heartbeats, "internal", KafkaCanary.defaultTopic].contains { word in
            name == word || name.hasSuffix(self.separator + word) || name.hasSuffix(".\(word)")
        }
        return isInternal || name.hasPrefix("__") ? nil : name
    }
}
