// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A point in time, in milliseconds.
///
/// In a live run it is Unix time, supplied by the executor. In a simulation it counts from the simulation's start. The
/// core never reads a clock, and gets all times from events.
///
/// It is public, like ``Milliseconds`` and ``Soonest``, so that other modules can inline its comparisons.
public struct Instant: Hashable, Comparable, Sendable {
    public let milliseconds: Int64

    public init(milliseconds: Int64) {
        self.milliseconds = milliseconds
    }

    public static func < (left: Instant, right: Instant) -> Bool {
        left.milliseconds < right.milliseconds
    }

    /// Adds a duration, saturating instead of overflowing so that "forever" is preserved.
    public static func + (moment: Instant, span: Milliseconds) -> Instant {
        let (sum, overflow) = moment.milliseconds.addingReportingOverflow(span.count)
        return Instant(milliseconds: overflow ? .max : sum)
    }

    /// Returns the time since `earlier`.
    ///
    /// It is never negative, even if the clock was set back.
    public func elapsed(since earlier: Instant) -> Milliseconds {
        Milliseconds(Swift.max(0, self.milliseconds &- earlier.milliseconds))
    }
}

extension Instant: Codable {
    public init(from decoder: any Decoder) throws {
        self.milliseconds = try decoder.singleValueContainer().decode(Int64.self)
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.milliseconds)
    }
}

/// A duration in whole milliseconds, which is the finest unit in runbooks.
public struct Milliseconds: Hashable, Comparable, Sendable {
    public let count: Int64

    public init(_ count: Int64) {
        self.count = count
    }

    package static let zero = Milliseconds(0)

    package static func seconds(_ count: Int64) -> Milliseconds {
        Milliseconds(count * 1_000)
    }

    package static func minutes(_ count: Int64) -> Milliseconds {
        Milliseconds(count * 60_000)
    }

    public static func < (left: Milliseconds, right: Milliseconds) -> Bool {
        left.count < right.count
    }

    /// Adds two durations, saturating at the maximum.
    public static func + (left: Milliseconds, right: Milliseconds) -> Milliseconds {
        let (sum, overflow) = left.count.addingReportingOverflow(right.count)
        return Milliseconds(overflow ? .max : sum)
    }

    /// Multiplies a duration, saturating at the maximum.
    package static func * (left: Milliseconds, factor: Int) -> Milliseconds {
        let (product, overflow) = left.count.multipliedReportingOverflow(by: Int64(factor))
        return Milliseconds(overflow ? .max : product)
    }

    package var duration: Duration {
        .milliseconds(self.count)
    }

    package init(_ duration: Duration) {
        let (seconds, attoseconds) = duration.components
        self.count = seconds * 1_000 + attoseconds / 1_000_000_000_000_000
    }
}

extension Milliseconds: Codable {
    public init(from decoder: any Decoder) throws {
        self.count = try decoder.singleValueContainer().decode(Int64.self)
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.count)
    }
}

extension Milliseconds: CustomStringConvertible {
    private static let units: [(suffix: String, milliseconds: Int64)] = [
        ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000),
    ]

    /// The duration in runbook syntax, such as `1m30s`, `250ms` or `0s`.
    public var description: String {
        guard self.count != 0 else {
            return "0s"
        }
        var rest = self.count.magnitude
        var text = self.count < 0 ? "-" : ""
        for unit in Self.units where rest >= UInt64(unit.milliseconds) {
            text += "\(rest / UInt64(unit.milliseconds))\(unit.suffix)"
            rest %= UInt64(unit.milliseconds)
        }
        return rest > 0 ? text + "\(rest)ms" : text
    }

    /// A rounded form, with one decimal below ten seconds and whole units above.
    package var rounded: String {
        switch self.count {
        case ..<1_000: return "\(self.count)ms"
        case ..<10_000: return "\(self.count / 1_000).\(self.count % 1_000 / 100)s"
        case ..<60_000: return "\(self.count / 1_000)s"
        default:
            let seconds = self.count / 1_000
            return Milliseconds(seconds * 1_000).description
        }
    }

    /// Reads `500ms`, `30s`, `5m`, `1.5h`, `1d`, `1w` and their concatenations in falling order (`1m30s`).
    ///
    /// - Returns: `nil` if the text has no unit, an unknown unit, a sign, a fraction of a millisecond, or more than a hundred years.
    package init?(text: String) {
        var total: Int64 = 0
        var largestAllowed = Int64.max
        let bytes = text.utf8
        var index = bytes.startIndex
        guard index < bytes.endIndex else {
            return nil
        }
        while index < bytes.endIndex {
            guard let (digits, scale) = Self.decimal(in: bytes, at: &index),
                let (unit, next) = Self.unit(in: bytes, at: index), unit < largestAllowed
            else {
                return nil
            }
            index = next
            largestAllowed = unit
            let (product, tooLong) = digits.multipliedReportingOverflow(by: unit)
            let (sum, tooLongInAll) = total.addingReportingOverflow(product / scale)
            guard !tooLong, !tooLongInAll, product % scale == 0 else {
                return nil
            }
            total = sum
        }
        guard total <= Self.maxParsedDuration.count else {
            return nil
        }
        self.count = total
    }

    /// Reads a number with an optional fraction as `digits / scale`: `1.5` is 15 / 10.
    private static func decimal(
        in bytes: String.UTF8View,
        at index: inout String.UTF8View.Index
    ) -> (digits: Int64, scale: Int64)? {
        let run = bytes[index...].prefix { $0 == UInt8(ascii: ".") || $0 &- UInt8(ascii: "0") < 10 }
        index = run.endIndex
        let parts = run.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let places = parts.count == 2 ? parts[1].count : 0
        guard parts.count <= 2, places <= 9, !parts.contains(where: \.isEmpty),
            let digits = Int64(String(decoding: parts.joined(), as: UTF8.self))
        else {
            return nil
        }
        return (digits, (0..<places).reduce(1) { scale, _ in scale * 10 })
    }

    /// The maximum duration in a runbook, a hundred years, so that sums and small multiples cannot overflow.
    package static let maxParsedDuration = Milliseconds(36_500 * 86_400_000)

    /// Reads the unit at an index, and returns it with its end index.
    private static func unit(
        in bytes: String.UTF8View,
        at start: String.UTF8View.Index
    ) -> (unit: Int64, end: String.UTF8View.Index)? {
        guard start < bytes.endIndex else {
            return nil
        }
        let next = bytes.index(after: start)
        let second = next < bytes.endIndex ? bytes[next] : 0
        let isLong = (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(second)
        switch (bytes[start], isLong) {
        case (UInt8(ascii: "w"), false): return (604_800_000, next)
        case (UInt8(ascii: "d"), false): return (86_400_000, next)
        case (UInt8(ascii: "h"), false): return (3_600_000, next)
        case (UInt8(ascii: "m"), false): return (60_000, next)
        case (UInt8(ascii: "s"), false): return (1_000, next)
        case (UInt8(ascii: "m"), true) where second == UInt8(ascii: "s"):
            // If these letters began a longer word, the next number would be missing and parsing would fail.
            return (1, bytes.index(after: next))
        default: return nil
        }
    }
}
