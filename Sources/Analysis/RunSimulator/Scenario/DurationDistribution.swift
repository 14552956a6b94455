// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A random duration, sampled each time that it is used.
///
/// Without percentiles it is uniform over its range. With them it is uniform between adjacent percentiles: half of the
/// samples are at most `p50`, and 5% exceed `p95`. That models operations that are usually fast.
package struct DurationDistribution: Hashable, Sendable {
    private struct Part: Hashable, Sendable {
        /// The cumulative percentage up to and including this part.
        let percent: UInt64
        let range: ClosedRange<Milliseconds>
    }

    package let range: ClosedRange<Milliseconds>
    private let parts: [Part]

    package init(_ range: ClosedRange<Milliseconds>) {
        self.range = range
        self.parts = []
    }

    /// Creates a distribution.
    ///
    /// The scenario reader guarantees that the percentiles increase and lie within the range.
    init(_ range: ClosedRange<Milliseconds>, percentiles: [(percent: UInt64, length: Milliseconds)]) {
        self.range = range
        var least = range.lowerBound
        self.parts = (percentiles.isEmpty ? [] : percentiles + [(100, range.upperBound)]).map { percent, length in
            defer { least = length }
            return Part(percent: percent, range: least...length)
        }
    }

    package static func always(_ length: Milliseconds) -> Self {
        Self(length...length)
    }

    /// Whether sampling it consumes a random number.
    var isDrawn: Bool {
        !self.parts.isEmpty || self.range.lowerBound < self.range.upperBound
    }

    /// Returns the part that a uniform 64-bit number selects, and a remainder that is still uniform.
    fileprivate func part(at number: UInt64) -> (range: ClosedRange<Milliseconds>, rest: UInt64)? {
        let (percent, rest) = number.multipliedFullWidth(by: 100)
        return self.parts.first { percent < $0.percent }.map { ($0.range, rest) }
    }
}

extension SplitMix64 {
    /// Samples a duration.
    ///
    /// A constant one consumes no random number.
    package mutating func length(in length: DurationDistribution) -> Milliseconds {
        guard length.isDrawn else {
            return length.range.lowerBound
        }
        let number = self.next()
        let (range, rest) = length.part(at: number) ?? (length.range, number)
        let width = UInt64(range.upperBound.count - range.lowerBound.count)
        return range.lowerBound + Milliseconds(Int64(rest.multipliedFullWidth(by: width + 1).high))
    }

    /// Returns `true` with the given probability in percent.
    ///
    /// `nil` means always and consumes no random number.
    package mutating func happens(_ percent: Int?) -> Bool {
        guard let percent else {
            return true
        }
        return self.number(below: 100) < UInt64(percent)
    }
}
