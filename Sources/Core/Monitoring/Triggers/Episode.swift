// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// One failure for which a condition has fired, kept so that it is known again when the condition fires once more.
///
/// A silence, a changed file or a restart of the daemon make it unknown for a while whether the condition holds, and make no second failure. But beside a
/// node that stays unknown no condition over all nodes is ever known to fail, so the nodes that were down have to tell: it is over when one of them is
/// seen up. In doubt it is another failure, for the brake bounds what is healed twice and nothing bounds what is never healed.
struct Episode: Hashable, Sendable, Codable {
    let subject: String?
    /// When the condition had held for long enough.
    let came: Instant
    let witnesses: Set<NodeName>
    /// What was started for it.
    var run: RunID?
    /// Since when the condition is not known to hold of it.
    var brokenAt: Instant?

    private enum CodingKeys: String, CodingKey {
        case subject = "subject"
        case came = "came"
        case witnesses = "witnesses"
        case run = "run"
        case brokenAt = "brokenAt"
    }
}

/// The episodes of one runbook, by the places of its conditions.
struct Episodes: Hashable, Sendable {
    /// More subjects or witnesses than this are a mass failure.
    private static let limit = 100
    /// After a longer break anything may have happened.
    private static let longestBreak = Milliseconds.minutes(10)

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

    /// Takes in that a condition has fired; says when it first did for this failure.
    mutating func fired(_ condition: Int, about subject: String?, at moment: Instant) -> Instant {
        self.interrupt(condition, at: moment)
        let down = self.down
        self.open[condition].removeAll { episode in
            // Where no subject says what it is about, one more node that is down is another failure.
            let isAnother = subject == nil && !down.isSubset(of: episode.witnesses)
            return isAnother || moment.elapsed(since: episode.brokenAt ?? moment) > Self.longestBreak
        }
        let place = self.place(of: subject, condition, at: moment)
        self.open[condition][place].brokenAt = nil
        return self.open[condition][place].came
    }

    /// The condition is not known to hold of the same any more; without a witness nobody could tell whether it ends meanwhile.
    mutating func interrupt(_ condition: Int, at moment: Instant) {
        self.open[condition].removeAll { $0.witnesses.isEmpty }
        for place in self.open[condition].indices where self.open[condition][place].brokenAt == nil {
            self.open[condition][place].brokenAt = moment
        }
    }

    mutating func started(_ run: RunID, for condition: Int, about subject: String?, at moment: Instant) {
        let place = self.place(of: subject, condition, at: moment)
        self.open[condition][place].run = run
    }

    /// Of the one that there is, or of a new one.
    private mutating func place(of subject: String?, _ condition: Int, at moment: Instant) -> Int {
        if let known = self.open[condition].firstIndex(where: { $0.subject == subject }) {
            return known
        }
        let episode = Episode(subject: subject, came: moment, witnesses: Set(self.down.sorted().prefix(Self.limit)))
        self.open[condition] = self.open[condition].suffix(Self.limit - 1) + [episode]
        return self.open[condition].count - 1
    }
}
