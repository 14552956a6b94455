// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The settings that describe a pair of mirrored clusters, and the loss that a failover may cause.
package struct FailoverSettings: Hashable, Sendable {
    package enum Service: String, Sendable {
        case consul, etcd
    }

    package struct Invalid: Error, Hashable {
        package let message: String
    }

    /// The coordinator, or `nil` if none is configured.
    package let service: Service?
    /// The URLs of the coordinator's members; at least one.
    package let urls: [String]
    package let prefix: String
    /// Whether topics keep their names, as with `IdentityReplicationPolicy`.
    package let keepsNames: Bool
    /// The age at which a measurement, a heartbeat or an uncopied record is too old.
    package let staleAfter: Milliseconds
    package let toleratedLoss: Int64
    /// The most records per second that clients can write, or 0 if that is unknown.
    package let peakWriteRate: Int64
    package let fenceWithin: Milliseconds
    package let ignoredTopics: NamePatterns
    package let ignoredGroups: NamePatterns
    /// The users whose rights and passwords need not exist on both clusters.
    package let ignoredUsers: NamePatterns
    /// The groups that subscribe with a pattern which also matches the mirrored names.
    package let patternGroups: NamePatterns
    /// The cluster that is active until the first move.
    package let primary: String
    package let secondary: String
    /// Whether the fence is also installed on the brokers themselves.
    let fencesBrokers: Bool
    private let aliases: [String: String]

    /// Kafka's, Connect's, MirrorMaker's and Selfheal's own topics.
    private static let internalTopics =
        "__*, mm2-*.internal, checkpoints.internal, *.checkpoints.internal, heartbeats, *.heartbeats, "
        + "*selfheal-canary, "
        + "connect-configs, connect-offsets, connect-status, connect-statuses, mirrormaker2-cluster-*"
    /// The groups that MirrorMaker excludes by default.
    private static let internalGroups = "__*, connect-*, console-consumer-*"

    /// Reads the settings from their texts; `primary` and `secondary` are the clusters that the alias settings refer to.
    package init(_ values: [String: String], primary: String, secondary: String) throws(Invalid) {
        func text(_ name: String, or fallback: String = "") -> String {
            values[name].flatMap { $0.isEmpty ? nil : $0 } ?? fallback
        }
        func number(_ name: String) throws(Invalid) -> Int64 {
            guard let number = Int64(text(name, or: "0")), number >= 0 else {
                throw Invalid(message: "settings.\(name) must be a whole number, 0 or more")
            }
            return number
        }
        func duration(_ name: String, or fallback: String) throws(Invalid) -> Milliseconds {
            guard let length = Milliseconds(text: text(name, or: fallback)) else {
                throw Invalid(message: "settings.\(name) must be a duration, such as \(fallback)")
            }
            return length
        }
        self.service = Service(rawValue: text("coordination_service"))
        let url = text("coordination_url", or: "http://127.0.0.1:\(self.service == .consul ? 8500 : 2379)")
        self.urls = url.split(separator: ",", omittingEmptySubsequences: false).map {
            String($0.drop(while: \.isWhitespace).reversed().drop { $0 == "/" }.reversed())
        }
        self.prefix = text("coordination_prefix", or: "selfheal/failover").split(separator: "/").joined(separator: "/")
        guard !self.prefix.isEmpty, !self.prefix.hasPrefix("."),
            self.prefix.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "_./-".contains($0)) })
        else {
            throw Invalid(message: "multi_datacenter.coordination.prefix may have only letters, digits and _./-")
        }
        self.keepsNames = text("mirror_policy") == "identity"
        self.staleAfter = try duration("mirror_stale_after", or: "60s")
        self.toleratedLoss = try number("tolerated_loss")
        self.peakWriteRate = try number("peak_write_rate")
        self.fenceWithin = try duration("fence_within", or: "5m")
        self.ignoredTopics = NamePatterns("\(Self.internalTopics), \(text("ignored_topics"))")
        self.ignoredGroups = NamePatterns("\(Self.internalGroups), \(text("ignored_groups"))")
        self.patternGroups = NamePatterns(text("pattern_groups"))
        self.ignoredUsers = NamePatterns(text("ignored_users"))
        (self.primary, self.secondary, self.fencesBrokers) = (primary, secondary, text("fence_brokers") == "true")
        let aliases = [
            (primary, text("primary_alias", or: primary)), (secondary, text("secondary_alias", or: secondary)),
        ]
        self.aliases = Dictionary(aliases) { first, _ in first }
    }

    /// Whether Kafka, Connect, MirrorMaker or Selfheal owns a topic.
    static func isInternal(topic: String) -> Bool {
        NamePatterns(Self.internalTopics).matches(topic)
    }

    /// The primary and the secondary.
    package var pair: Set<String> { Set(self.aliases.keys) }

    /// Returns MirrorMaker's alias of a cluster.
    package func alias(of cluster: String) -> String {
        self.aliases[cluster] ?? cluster
    }
}

/// Names in which `*` stands for any text.
package struct NamePatterns: Hashable, Sendable {
    /// The parts of each pattern between its wildcards.
    private let patterns: [[String]]

    /// Reads a list that is separated by commas.
    package init(_ list: String) {
        self.patterns = list.split(separator: ",").map { entry in
            let name = entry.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed()
            return String(name).split(separator: "*", omittingEmptySubsequences: false).map(String.init)
        }
    }

    package func matches(_ name: String) -> Bool {
        self.patterns.contains { parts in
            guard parts.count > 1 else {
                return parts == [name]
            }
            guard name.hasPrefix(parts[0]) else {
                return false
            }
            var rest = name.dropFirst(parts[0].count)
            for part in parts.dropFirst().dropLast() where !part.isEmpty {
                guard let found = rest.firstRange(of: part) else {
                    return false
                }
                rest = rest[found.upperBound...]
            }
            return rest.hasSuffix(parts[parts.count - 1])
        }
    }
}
