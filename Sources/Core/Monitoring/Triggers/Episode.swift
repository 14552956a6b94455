// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// One failure for which a condition fired, kept for deduplication when the condition fires again.
///
/// A probe timeout, a reload or a daemon restart makes the condition unknown for a while, but does not start a new
/// failure. While any node stays unknown, a condition over all nodes is never known to be false, so the episode ends
/// when one of the nodes that were down (the witnesses) is seen up. An unclear case counts as a new failure: the
/// circuit breaker limits repeated healing, but nothing limits a missed one.
struct Episode: Hashable, Sendable, Codable {
    let subject: String?
    /// The time at which the condition first fired.
    let firedAt: Instant
    let witnesses: Set<NodeName>
    /// The run that was started for it.
    var run: RunID?
    /// The time since which the condition is no longer known to be true for this subject.
    var interruptedAt: Instant?

    private enum CodingKeys: String, CodingKey {
        case subject = "subject"
        case firedAt = "came"
        case witnesses = "witnesses"
        case run = "run"
        case interruptedAt = "brokenAt"
    }
}

/// The episodes of one runbook, by ``ConditionSet/Key``.
struct Episodes: Hashable, Sendable {
    /// More subjects or witnesses than this indicate a mass failure.
    private static let limit = 100
    /// An episode that is interrupted for longer than this is closed.
    private static let maxInterruption = Milliseconds.minutes(10)

    private(set) var open: [Int: [Episode]] = [:]
    /// The nodes that did not serve when they were last seen.
    private var down: Set<NodeName> = []

    subscript(condition: Int) -> [Episode] {
        get { self.open[condition] ?? [] }
        set { self.open[condition] = newValue.isEmpty ? nil : newValue }
    }

    /// Records an observation, and returns whether it shows the node serving while an episode is open.
    mutating func see(_ seen: NodeObservation) -> Bool {
        if seen.health == HealthModel.Health.down.fact || seen.facts["serving"] == .bool(false)
            || seen.facts["hung"] == .bool(true)
        {
            self.down.insert(seen.node)
        } else if seen.health == HealthModel.Health.up.fact, seen.facts["serving"] == .bool(true) {
            self.down.remove(seen.node)
            return !self.open.isEmpty
        }
        return false
    }

    /// Closes the episodes that have this node as a witness, and returns whether there were any.
    mutating func close(_ condition: Int, witnessedBy node: NodeName) -> Bool {
        guard self[condition].contains(where: { $0.witnesses.contains(node) }) else {
            return false
        }
        self[condition].removeAll { $0.witnesses.contains(node) }
        return true
    }

    /// Records that a condition fired, and returns the time at which it first fired for this failure.
    ///
    /// A condition for one `node` has only that node as its witness.
    mutating func fired(_ condition: Int, about subject: String?, on node: NodeName?, at moment: Instant) -> Instant {
        self.interrupt(condition, at: moment)
        let down = self.down
        self[condition].removeAll { episode in
            // Without a subject, an additional down node means a new failure.
            let isAnother = subject == nil && !down.isSubset(of: episode.witnesses)
            return isAnother || moment.elapsed(since: episode.interruptedAt ?? moment) > Self.maxInterruption
        }
        let place = self.place(of: subject, condition, node, at: moment)
        self[condition][place].interruptedAt = nil
        return self[condition][place].firedAt
    }

    /// Records that the condition is no longer known to be true for the same subject.
    ///
    /// Episodes without witnesses are closed, because their end could not be detected.
    mutating func interrupt(_ condition: Int, at moment: Instant) {
        self[condition] = self[condition].filter { !$0.witnesses.isEmpty }.map { episode in
            var episode = episode
            episode.interruptedAt = episode.interruptedAt ?? moment
            return episode
        }
    }

    mutating func started(
        _ run: RunID,
        for condition: Int,
        about subject: String?,
        on node: NodeName?,
        at moment: Instant
    ) {
        let place = self.place(of: subject, condition, node, at: moment)
        self[condition][place].run = run
    }

    /// Returns the index of the subject's episode, creating the episode if needed.
    private mutating func place(of subject: String?, _ condition: Int, _ node: NodeName?, at moment: Instant) -> Int {
        if let known = self[condition].firstIndex(where: { $0.subject == subject }) {
            return known
        }
        let witnesses = node.map { self.down.contains($0) ? [$0] : [] } ?? Array(self.down.sorted().prefix(Self.limit))
        let episode = Episode(subject: subject, firedAt: moment, witnesses: Set(witnesses))
        self[condition] = self[condition].suffix(Self.limit - 1) + [episode]
        return self[condition].count - 1
    }
}
