// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The records that consumers would not read after a move, because their copies have other names.
package struct Skips: Hashable, Sendable {
    private struct Group: Hashable, Sendable {
        let name: String
        let unread: Int64
        /// The most unread records that an approval accepts.
        let bound: Int64
    }

    /// The seconds of writes by which a group may fall further behind after an approval.
    private static let normalLag = 60.0
    private static let shownLimit = 10

    /// The groups that subscribe by name to a topic with unread or new records, the largest backlog first.
    private var groups: [Group] = []
    /// The compacted topics, which lack the source's keys under their own names.
    package private(set) var topics: [String] = []

    package init(_ measurement: Measurement?, _ settings: FailoverSettings) {
        guard let measurement, !settings.keepsNames else {
            return
        }
        for (name, group) in measurement.groups where !settings.patternGroups.matches(name) {
            let rate = group.topics.reduce(0.0) { $0 + (measurement.topics[$1]?.rate ?? 0) }
            let margin = Int64(min(rate * Self.normalLag, 1e15).rounded())
            if let unread = group.unread, unread + margin > 0 {
                self.groups.append(Group(name: name, unread: unread, bound: unread + margin))
            }
        }
        self.groups.sort { ($1.unread, $0.name) < ($0.unread, $1.name) }
        let compacted = measurement.topics.filter { $0.value.isCompacted == true }
        self.topics = compacted.filter { $0.value.partitions.contains { $0.end > 0 } }.keys.sorted()
    }

    /// The most records that one group would skip.
    package var largest: Int64 { self.groups.first?.unread ?? 0 }

    package func lines(withBounds: Bool) -> [String] {
        var shown = Array(self.groups.prefix(Self.shownLimit))
        let rest = self.groups.dropFirst(Self.shownLimit)
        if !rest.isEmpty {
            let (unread, bound) = (rest.map(\.unread).reduce(0, +), rest.map(\.bound).reduce(0, +))
            shown.append(Group(name: "\(rest.count.counted("other group")) together", unread: unread, bound: bound))
        }
        let counts = shown.map {
            "\($0.name.printable) \($0.unread)" + (withBounds ? " (you accept up to \($0.bound))" : "")
        }
        let groups = "Risk: Groups that subscribe by name skip their unread records: \(counts.joined(separator: ", "))."
        let topics = "Risk: Compacted topics lack keys under their own names: \(self.topics.shortList)."
        return (counts.isEmpty ? [] : [groups]) + (self.topics.isEmpty ? [] : [topics])
    }

    /// The bounds and topics that an approval accepts, as a text that a runbook hands back.
    package var allowance: String {
        let json: JSON = [
            "groups": .object(self.groups.map { JSONMember($0.name, .int($0.bound)) }),
            "topics": .array(self.topics.map { .string($0) }),
        ]
        return json.text
    }

    /// A text that is no ``allowance`` accepts nothing.
    package func isCovered(by allowance: String) -> Bool {
        let accepted = try? JSON(parsing: allowance)
        let topics = accepted?["topics"]?.arrayValue ?? []
        return self.topics.allSatisfy { topics.contains(.string($0)) }
            && self.groups.allSatisfy { $0.unread <= accepted?["groups"]?[$0.name]?.intValue ?? 0 }
    }
}
