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

/// The episodes of one runbook, by condition index.
struct Episodes: Hashable, Sendable {
    /// More subjects or witnesses than this indicate a mass failure.
    private static let limit = 100
    /// An episode that is interrupted for longer than this is closed.
    private static let maxInterruption = Milliseconds.minutes(10)

    private var open: [[Episode]]
    /// The nodes that did not serve when they were last seen.
    private var down: Set<NodeName> = []

    init(conditions: Int) {
        self.open = Array(repeating: [], count: conditions)
    }

    subscript(condition: Int) -> [Episode] {
        get { self.open[condition] }
        set { self.open[condition] = newValue }
    }

    mutating func see(_ seen: NodeObservation) {
        if seen.health == HealthModel.Health.down.fact || seen.facts["serving"] == .bool(false) {
            self.down.insert(seen.node)
        } else if seen.health == HealthModel.Health.up.fact, seen.facts["serving"] == .bool(true) {
            self.down.remove(seen.node)
            for condition in self.open.indices where !self.open[condition].isEmpty {
                self.open[condition].removeAll { $0.witnesses.contains(seen.node) }
            }
        }
    }

    /// Records that a condition fired, and returns the time at which it first fired for this failure.
    mutating func fired(_ condition: Int, about subject: String?, at moment: Instant) -> Instant {
        self.interrupt(condition, at: moment)
        let down = self.down
        self.open[condition].removeAll { episode in
            // Without a subject, an additional down node means a new failure.
            let isAnother = subject == nil && !down.isSubset(of: episode.witnesses)
            return isAnother || moment.elapsed(since: episode.interruptedAt ?? moment) > Self.maxInterruption
        }
        let place = self.place(of: subject, condition, at: moment)
        self.open[condition][place].interruptedAt = nil
        return self.open[condition][place].firedAt
    }

    /// Records that the condition is no longer known to be true for the same subject.
    ///
    /// Episodes without witnesses are closed, because their end could not be detected.
    mutating func interrupt(_ condition: Int, at moment: Instant) {
        self.open[condition].removeAll { $0.witnesses.isEmpty }
        for place in self.open[condition].indices where self.open[condition][place].interruptedAt == nil {
            self.open[condition][place].interruptedAt = moment
        }
    }

    mutating func started(_ run: RunID, for condition: Int, about subject: String?, at moment: Instant) {
        let place = self.place(of: subject, condition, at: moment)
        self.open[condition][place].run = run
    }

    /// Returns the index of the subject's episode, creating the episode if needed.
    private mutating func place(of subject: String?, _ condition: Int, at moment: Instant) -> Int {
        if let known = self.open[condition].firstIndex(where: { $0.subject == subject }) {
            return known
        }
        let episode = Episode(subject: subject, firedAt: moment, witnesses: Set(self.down.sorted().prefix(Self.limit)))
        self.open[condition] = self.open[condition].suffix(Self.limit - 1) + [episode]
        return self.open[condition].count - 1
    }
}
