// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// How long something takes, which is drawn anew each time.
///
/// Without percentiles every length between the least and the most is as likely as any other. With them the lengths between two that are
/// named are: half of them take at most `p50`, and five of a hundred more than `p95`, which is how things look that mostly go well.
package struct DurationDistribution: Hashable, Sendable {
    private struct Part: Hashable, Sendable {
        /// Of a hundred, how many lengths are of this part or an earlier one.
        let percent: UInt64
        let range: ClosedRange<Milliseconds>
    }

    package let range: ClosedRange<Milliseconds>
    private let parts: [Part]

    package init(_ range: ClosedRange<Milliseconds>) {
        self.range = range
        self.parts = []
    }

    /// The percentiles lie within the range and rise, which the reader of scenarios sees to.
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

    /// Whether drawing it takes a number from the generator.
    var isDrawn: Bool {
        !self.parts.isEmpty || self.range.lowerBound < self.range.upperBound
    }

    /// The part that a number of 64 bits falls into, and what is left of the number, which is as evenly spread.
    fileprivate func part(at number: UInt64) -> (range: ClosedRange<Milliseconds>, rest: UInt64)? {
        let (percent, rest) = number.multipliedFullWidth(by: 100)
        return self.parts.first { percent < $0.percent }.map { ($0.range, rest) }
    }
}

extension SplitMix64 {
    /// One that is always the same draws nothing.
    package mutating func length(in length: DurationDistribution) -> Milliseconds {
        guard length.isDrawn else {
            return length.range.lowerBound
        }
        let number = self.next()
        let (range, rest) = length.part(at: number) ?? (length.range, number)
        let width = UInt64(range.upperBound.count - range.lowerBound.count)
        return range.lowerBound + Milliseconds(Int64(rest.multipliedFullWidth(by: width + 1).high))
    }

    /// Whether what happens so often of a hundred times happens this time; what always does draws nothing.
    package mutating func happens(_ percent: Int?) -> Bool {
        guard let percent else {
            return true
        }
        return self.number(below: 100) < UInt64(percent)
    }
}
