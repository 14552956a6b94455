// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Counts occurrences for triggers that must fire several times before they start a runbook.
struct OccurrenceCounter: Hashable, Sendable {
    /// The count of one trigger.
    struct Count: Hashable, Sendable {
        /// The occurrences since the threshold was last reached.
        var moments: [Instant] = []
        /// The time at which the threshold was last reached.
        var enough: Instant?
    }

    private(set) var counts: [Int: Count] = [:]

    /// The time of the latest occurrence that still counts.
    var latest: Instant { self.counts.values.compactMap(\.moments.last).max() ?? Instant(milliseconds: 0) }

    subscript(trigger: Int) -> Count {
        get { self.counts[trigger] ?? Count() }
        set { self.counts[trigger] = newValue == Count() ? nil : newValue }
    }

    /// Records an occurrence of a trigger.
    ///
    /// Returns whether it reaches the threshold, which resets the count.
    mutating func recordOccurrence(_ trigger: Int, _ times: PlanTimes?, at moment: Instant) -> Bool {
        guard let times else {
            return true
        }
        let recentOccurrences = self.recentOccurrences(trigger, times, at: moment) + [moment]
        let isEnough = recentOccurrences.count >= times.count
        self.counts[trigger] =
            isEnough ? Count(enough: moment) : Count(moments: recentOccurrences, enough: self[trigger].enough)
        return isEnough
    }

    /// Records an occurrence of a condition.
    ///
    /// It is deduplicated by time, because a previous daemon may already have counted it.
    mutating func hold(_ trigger: Int, _ times: PlanTimes?, since moment: Instant) -> Bool {
        let known = self[trigger]
        if known.enough == moment || known.moments.contains(moment) {
            return known.enough == moment
        }
        return self.recordOccurrence(trigger, times, at: moment)
    }

    private func recentOccurrences(_ trigger: Int, _ times: PlanTimes, at moment: Instant) -> [Instant] {
        self[trigger].moments.filter { moment.elapsed(since: $0) < times.window }
    }

    /// Describes the progress towards the threshold, or returns `nil` if the count is zero.
    func text(_ trigger: Int, _ times: PlanTimes?, at moment: Instant) -> String? {
        guard let times, case let count = self.recentOccurrences(trigger, times, at: moment).count, count > 0 else {
            return nil
        }
        return "was received \(count.counted("time")) within \(times.window), and the trigger needs \(times.count)"
    }
}
