// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The rules of a time zone, from the system's database.
///
/// Seconds are Unix time. *Civil* seconds are the zone's wall-clock time, counted as if it were UTC.
package struct ZoneRules: Hashable, Sendable {
    /// As in `Europe/Berlin`.
    package let name: String
    /// The offset before the first transition.
    private let first: Int64
    private let transitions: [Transition]
    /// The rule after the last transition.
    private let tail: YearlyRule?

    struct Transition: Hashable, Sendable {
        let at: Int64
        /// Seconds east of UTC from then on.
        let offset: Int64
    }

    /// A clock change.
    struct Change: Hashable, Sendable {
        let at: Int64
        let before: Int64
        let after: Int64
    }

    package static let utc = ZoneRules(name: "UTC", first: 0, transitions: [], tail: nil)

    init(name: String, first: Int64, transitions: [Transition], tail: YearlyRule?) {
        self.name = name
        self.first = first
        self.transitions = transitions
        self.tail = tail
    }

    /// An upper bound on any zone's offset from UTC.
    private static let reach = Int64(26 * 3_600)

    /// Returns the offset at a time, in seconds east of UTC.
    package func offset(at seconds: Int64) -> Int64 {
        guard let last = self.transitions.last else {
            return self.tail?.offset(at: seconds) ?? self.first
        }
        if let tail = self.tail, seconds >= last.at {
            return tail.offset(at: seconds)
        }
        let next = self.firstTransition(after: seconds)
        return next == 0 ? self.first : self.transitions[next - 1].offset
    }

    private func firstTransition(after seconds: Int64) -> Int {
        var (low, high) = (0, self.transitions.count)
        while low < high {
            let middle = (low + high) / 2
            if self.transitions[middle].at <= seconds {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    /// Returns the clock changes within a span, in order.
    private func changes(from begin: Int64, through end: Int64) -> [Change] {
        var moments = self.transitions[self.firstTransition(after: begin - 1)..<self.firstTransition(after: end)].map(
            \.at
        )
        if let tail = self.tail {
            let years = CivilTime.date(CivilTime.floor(begin, by: CivilTime.secondsPerDay)).year - 1
            let last = CivilTime.date(CivilTime.floor(end, by: CivilTime.secondsPerDay)).year + 1
            let known = self.transitions.last?.at ?? .min
            moments += (years...last).flatMap { tail.changes(in: $0) }.filter { $0 > known && $0 >= begin && $0 <= end }
        }
        return moments.sorted().compactMap { moment in
            let (before, after) = (self.offset(at: moment - 1), self.offset(at: moment))
            return before == after ? nil : Change(at: moment, before: before, after: after)
        }
    }

    /// Returns each offset within a span, with the time from which it holds.
    package func periods(in span: ClosedRange<Int64>) -> [(start: Int64, offset: Int64)] {
        [(span.lowerBound, self.offset(at: span.lowerBound))]
            + self.changes(from: span.lowerBound + 1, through: span.upperBound).map { ($0.at, $0.after) }
    }

    /// Returns the offsets and clock changes around a span of civil time.
    func stretch(from begin: Int64, through end: Int64) -> Stretch {
        Stretch(
            first: self.offset(at: begin - Self.reach),
            changes: self.changes(from: begin - Self.reach + 1, through: end + Self.reach)
        )
    }

    struct Stretch: Hashable, Sendable {
        let first: Int64
        let changes: [Change]

        /// The offset, if the span has no clock change.
        var constantOffset: Int64? {
            self.changes.isEmpty ? self.first : nil
        }

        private func offset(at seconds: Int64) -> Int64 {
            self.changes.last { $0.at <= seconds }?.after ?? self.first
        }

        /// Returns the instants of a civil time: none if it is skipped, and two if it is repeated.
        func moments(of civil: Int64) -> [Int64] {
            let offsets = Set([self.first] + self.changes.map(\.after))
            return offsets.map { civil - $0 }.filter { $0 + self.offset(at: $0) == civil }.sorted()
        }

        /// Returns the end of the gap that contains a skipped civil time.
        func endOfGap(over civil: Int64) -> Int64? {
            self.changes.first { $0.at + $0.before <= civil && civil < $0.at + $0.after }?.at
        }
    }

    /// Formats a time in this zone, as in `2026-11-22 03:30`.
    package func text(_ moment: Instant) -> String {
        let seconds = CivilTime.floor(moment.milliseconds, by: 1_000)
        let civil = seconds + self.offset(at: seconds)
        let day = CivilTime.floor(civil, by: CivilTime.secondsPerDay)
        let minute = (civil - day * CivilTime.secondsPerDay) / 60
        let date = CivilTime.date(day)
        let parts = [Int64(date.month), Int64(date.day), minute / 60, minute % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }
        return "\(date.year)-\(parts[0])-\(parts[1]) \(parts[2]):\(parts[3])"
    }
}
