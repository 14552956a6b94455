// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Decides when a monitor copies its open problems for `status` and the console.
///
/// The copy is made in the monitor's own task, where probe results wait behind it. A long list therefore gets about
/// a tenth of that task's time.
struct ListingPace {
    /// The minimum time between two listings of unchanged problems.
    private static let pause = Milliseconds(400)
    /// The longest list that is copied again at every change.
    private static let shortListLimit = 100
    /// The longest extra pause, in case the process was suspended during a listing.
    private static let backoffLimit = Milliseconds.seconds(10)

    private var due: Instant
    private var isShort = true

    init(at moment: Instant) {
        self.due = moment + Self.pause
    }

    func isDue(hasUpdate: Bool, isTick: Bool, at moment: Instant) -> Bool {
        (hasUpdate && self.isShort) || (isTick && self.due <= moment)
    }

    /// Records a listing.
    mutating func record(problems: Int, from start: Instant, to end: Instant) {
        self.isShort = problems <= Self.shortListLimit
        self.due = end + Self.pause
        if !self.isShort {
            self.due = self.due + min(end.elapsed(since: start) * 9, Self.backoffLimit)
        }
    }
}
