// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A wall-clock time such as `2026-11-22 03:30`, which needs a time zone unless it has its own offset.
package struct ClockTime: Hashable, Comparable, Sendable {
    /// Counted as if the clock were UTC.
    let seconds: Int64
    /// The seconds by which the clock is ahead of UTC, if the text says so.
    package let offset: Int64?

    /// Fails if the text is not a `WrittenTime`.
    ///
    /// A date alone is the start of its day, or the end with `isEnd`.
    package init?(_ text: String, isEnd: Bool = false) {
        guard let time = WrittenTime(text) else {
            return nil
        }
        let rest = isEnd && !time.hasTimeOfDay ? time.precision : 0
        self.seconds = CivilTime.floor(time.civilMilliseconds + rest, by: 1_000)
        self.offset = time.offset
    }

    /// Compares two times that both have an offset, or both have none.
    package static func < (left: Self, right: Self) -> Bool {
        left.seconds - (left.offset ?? 0) < right.seconds - (right.offset ?? 0)
    }
}

extension ZoneRules {
    /// Returns the instant of a wall-clock time: its first occurrence if it is repeated, or the end of the gap if it is
    /// skipped.
    package func moment(of time: ClockTime) -> Instant {
        let civil = time.seconds
        if let offset = time.offset {
            return Instant(milliseconds: (civil - offset) * 1_000)
        }
        let stretch = self.stretch(from: civil, through: civil)
        let seconds =
            stretch.moments(of: civil).first ?? stretch.endOfGap(over: civil) ?? civil - self.offset(at: civil)
        return Instant(milliseconds: seconds * 1_000)
    }
}
