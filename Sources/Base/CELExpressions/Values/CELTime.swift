// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A span of time in whole nanoseconds, up to about 292 years either way.
package struct CELDuration: Hashable, Comparable, Sendable {
    package let nanoseconds: Int64

    package init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    package init?(seconds: Int64, nanoseconds: Int64 = 0) {
        let (product, overflowed) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (sum, overflowedAgain) = product.addingReportingOverflow(nanoseconds)
        guard !overflowed, !overflowedAgain else {
            return nil
        }
        self.nanoseconds = sum
    }

    package static func < (left: Self, right: Self) -> Bool {
        left.nanoseconds < right.nanoseconds
    }

    func adding(_ other: Self) -> Self? {
        let (sum, overflowed) = self.nanoseconds.addingReportingOverflow(other.nanoseconds)
        return overflowed ? nil : Self(nanoseconds: sum)
    }

    func subtracting(_ other: Self) -> Self? {
        let (difference, overflowed) = self.nanoseconds.subtractingReportingOverflow(other.nanoseconds)
        return overflowed ? nil : Self(nanoseconds: difference)
    }
}

/// A moment between the years 1 and 9999, in whole nanoseconds.
package struct CELTimestamp: Hashable, Comparable, Sendable {
    /// Since 1970-01-01T00:00:00Z, rounded down.
    package let seconds: Int64
    /// Within the second: `0..<1_000_000_000`.
    package let nanoseconds: Int32

    private static let range: ClosedRange<Int64> = -62_135_596_800...253_402_300_799

    /// Fails outside the years 1 to 9999; `nanoseconds` may be anything and is carried over.
    package init?(seconds: Int64, nanoseconds: Int64 = 0) {
        let fraction = nanoseconds.flooredRemainder(by: 1_000_000_000)
        let (whole, overflowed) = seconds.addingReportingOverflow((nanoseconds - fraction) / 1_000_000_000)
        guard !overflowed, Self.range.contains(whole) else {
            return nil
        }
        self.seconds = whole
        self.nanoseconds = Int32(fraction)
    }

    package static func < (left: Self, right: Self) -> Bool {
        (left.seconds, left.nanoseconds) < (right.seconds, right.nanoseconds)
    }

    func adding(_ duration: CELDuration) -> Self? {
        let fraction = duration.nanoseconds.flooredRemainder(by: 1_000_000_000)
        let whole = (duration.nanoseconds - fraction) / 1_000_000_000
        return Self(seconds: self.seconds + whole, nanoseconds: Int64(self.nanoseconds) + fraction)
    }

    func subtracting(_ duration: CELDuration) -> Self? {
        let fraction = duration.nanoseconds.flooredRemainder(by: 1_000_000_000)
        let whole = (duration.nanoseconds - fraction) / 1_000_000_000
        return Self(seconds: self.seconds - whole, nanoseconds: Int64(self.nanoseconds) - fraction)
    }

    func subtracting(_ other: Self) -> CELDuration? {
        CELDuration(
            seconds: self.seconds - other.seconds,
            nanoseconds: Int64(self.nanoseconds) - Int64(other.nanoseconds)
        )
    }
}

extension Int64 {
    /// The remainder that is never negative, for a positive divisor.
    fileprivate func flooredRemainder(by divisor: Int64) -> Int64 {
        let remainder = self % divisor
        return remainder < 0 ? remainder + divisor : remainder
    }
}
