// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The two clusters of a failover, from the one that clients leave to the one that takes over.
package struct Direction: Hashable, Sendable {
    package let source: String
    package let target: String
    package let settings: FailoverSettings

    package init(from source: String, to target: String, _ settings: FailoverSettings) {
        self.source = source
        self.target = target
        self.settings = settings
    }

    package var reversed: Direction { Direction(from: self.target, to: self.source, self.settings) }
    package var sourceAlias: String { self.settings.alias(of: self.source) }
    package var targetAlias: String { self.settings.alias(of: self.target) }

    /// The sentence for a source that no mirror copies.
    package var missingCopy: String {
        "\(self.source) has no copy: no mirror copies its new records to \(self.target)."
    }

    /// Returns the name of a topic's copy on the target.
    package func copyName(of topic: String) -> String {
        self.settings.keepsNames ? topic : "\(self.sourceAlias).\(topic)"
    }

    /// Returns the source's name of a topic on the target, or `nil` if that is no copy of an application's topic.
    package func originalName(of copy: String) -> String? {
        let prefix = self.copyName(of: "")
        let name = String(copy.dropFirst(prefix.count))
        return copy.hasPrefix(prefix) && self.isOwnTopic(name) ? name : nil
    }

    /// Whether applications write to this topic of the source, so that the mirror must copy it.
    package func isOwnTopic(_ topic: String) -> Bool {
        !self.settings.ignoredTopics.matches(topic)
            && (self.settings.keepsNames || !topic.hasPrefix("\(self.targetAlias)."))
    }
}

extension Collection<String> {
    /// The first names in sorted order, and the number of the others.
    package var shortList: String {
        let limit = 10
        let names = self.sorted().prefix(limit).joined(separator: ", ")
        return self.count > limit ? "\(names) and \(self.count - limit) more" : names
    }
}
