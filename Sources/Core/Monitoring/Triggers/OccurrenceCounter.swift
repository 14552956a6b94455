// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Counts how often something came that starts a runbook only when it has come often enough.
struct OccurrenceCounter: Hashable, Sendable {
    /// What was counted of one trigger.
    struct Count: Hashable, Sendable {
        /// Since it was last often enough.
        var moments: [Instant] = []
        /// When that was.
        var enough: Instant?
    }

    private var counts: [Int: Count] = [:]

    subscript(trigger: Int) -> Count {
        get { self.counts[trigger] ?? Count() }
        set { self.counts[trigger] = newValue == Count() ? nil : newValue }
    }

    /// Takes in that the trigger of this place came; says whether that is often enough, and then begins anew.
    mutating func come(_ trigger: Int, _ times: PlanTimes?, at moment: Instant) -> Bool {
        guard let times else {
            return true
        }
        let lately = self.lately(trigger, times, at: moment) + [moment]
        let isEnough = lately.count >= times.count
        self.counts[trigger] = isEnough ? Count(enough: moment) : Count(moments: lately, enough: self[trigger].enough)
        return isEnough
    }

    /// The same for a condition, which an earlier watch may have counted already: it comes once at a time.
    mutating func hold(_ trigger: Int, _ times: PlanTimes?, since moment: Instant) -> Bool {
        let known = self[trigger]
        if known.enough == moment || known.moments.contains(moment) {
            return known.enough == moment
        }
        return self.come(trigger, times, at: moment)
    }

    private func lately(_ trigger: Int, _ times: PlanTimes, at moment: Instant) -> [Instant] {
        self[trigger].moments.filter { moment.elapsed(since: $0) < times.window }
    }

    /// How far it has come, if it has; nothing otherwise.
    func text(_ trigger: Int, _ times: PlanTimes?, at moment: Instant) -> String? {
        guard let times, case let count = self.lately(trigger, times, at: moment).count, count > 0 else {
            return nil
        }
        return "was received \(count.counted("time")) within \(times.window), and the trigger needs \(times.count)"
    }
}
