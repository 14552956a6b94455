// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The identity and the length of a cluster's topics, by which a rebuilt one is recognized.
package struct Contents: Hashable, Sendable, Codable {
    package struct Topic: Hashable, Sendable, Codable {
        package var id: String?
        package var ends: [Int64]

        private enum CodingKeys: String, CodingKey {
            case id = "id"
            case ends = "ends"
        }
    }

    package var clusterID: String?
    package var topics: [String: Topic]

    package init(_ measurement: Measurement) {
        self.clusterID = measurement.clusterID
        self.topics = measurement.topics.mapValues { Topic(id: $0.id, ends: $0.partitions.map(\.end)) }
    }

    private enum CodingKeys: String, CodingKey {
        case clusterID = "cluster_id"
        case topics = "topics"
    }
}

/// The topics of a former active cluster that no longer have the records which were copied from them.
package struct RebuiltTopics: Hashable, Sendable {
    /// The topics that are missing or have never had a record.
    package private(set) var empty: Set<String> = []
    /// The topics that have other records, or fewer.
    package private(set) var different: Set<String> = []
    /// The topics of which the handover has no record.
    package private(set) var unknown: Set<String> = []
    private let direction: Direction
    private let isNewCluster: Bool

    /// Compares the source of a move, as it is `now`, with the handover of that move.
    package init(_ now: Measurement, since handover: Handover, _ direction: Direction) {
        self.direction = direction
        let before = handover.source
        self.isNewCluster = before?.clusterID.map { $0 != now.clusterID } ?? false
        for (copy, ends) in handover.ends where ends.contains(where: { $0 > 0 }) {
            guard let name = direction.originalName(of: copy) else {
                continue
            }
            guard let topic = now.topics[name], topic.partitions.contains(where: { $0.end > 0 }) else {
                self.empty.insert(name)
                continue
            }
            let recorded = before?.topics[name]
            let isOther = [(before?.clusterID, now.clusterID), (recorded?.id, topic.id)].contains { old, new in
                if let old, let new { old != new } else { false }
            }
            // Without a record, MirrorMaker's last sync shows an offset that the topic has had, until the mirror turns.
            let synced = handover.uncopied == nil ? topic.partitions.map { $0.sync.map { $0.source + 1 } ?? 0 } : []
            let least = recorded?.ends ?? synced
            if isOther || least.count > topic.partitions.count
                || zip(least, topic.partitions).contains(where: { $0 > $1.end })
            {
                self.different.insert(name)
            } else if recorded == nil {
                self.unknown.insert(name)
            }
        }
    }

    package var risk: Risk? {
        let (source, target) = (self.direction.source, self.direction.target)
        let text =
            "Topics of \(source) that were created again or have lost records, and are not empty: \(self.different.shortList). "
            + "They may lack records that only \(target) has. Save what you need of them, and delete them in \(source)."
        return self.different.isEmpty ? nil : Risk(.rebuiltTopics, self.different, text)
    }

    /// A running mirror copies a new cluster whole, because its offsets were lost too, but it goes on in a new topic.
    package var riskWhileMirrored: Risk? {
        let (source, target, names) = (self.direction.source, self.direction.target, self.empty.union(self.different))
        let text =
            "Topics of \(source) that were created again or have lost records while they were mirrored: \(names.shortList). "
            + "Stop the mirror, delete them in \(source), and run 'selfheal failover' with 'lock \(target)', "
            + "'position-mirror \(target) \(source)' and 'unlock'. The mirror then copies them whole."
        let plain = "Topics of \(source) that were created again or have lost records: \(names.shortList)."
        return names.isEmpty || self.isNewCluster
            ? nil : Risk(.rebuiltTopics, names, self.direction.settings.keepsNames ? text : plain)
    }

    package var notes: [String] {
        let (source, target) = (self.direction.source, self.direction.target)
        let plan =
            self.direction.settings.keepsNames
            ? "They are copied whole."
            : "Their old records stay in \(target), as in \(self.direction.copyName(of: self.empty.min() ?? "")), because MirrorMaker does not copy a copy back."
        let lost = "Topics that \(source) has lost: \(self.empty.shortList). \(plan)"
        let doubt =
            "It is unknown whether \(source) still has its old records, because no ids were recorded for \(self.unknown.shortList). "
            + "If it was rebuilt, do not approve."
        return (self.empty.isEmpty ? [] : [lost]) + (self.unknown.isEmpty ? [] : [doubt])
    }
}
