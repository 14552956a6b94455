// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// A number of targets, given as such or as a share of all.
package enum TargetCount: Hashable, Sendable, Codable {
    case number(Int)
    case percent(Int)

    /// The number for `total` targets; a share is rounded down.
    package func resolved(of total: Int) -> Int {
        switch self {
        case .number(let number): number
        case .percent(let percent): total * percent / 100
        }
    }

    private enum CodingKeys: String, CodingKey {
        case number = "number"
        case percent = "percent"
    }

    private enum NumberCodingKeys: String, CodingKey { case _0 = "_0" }
    private enum PercentCodingKeys: String, CodingKey { case _0 = "_0" }
}

package struct Batch: Hashable, Sendable, Codable {
    /// How many targets at once; a share is at least one.
    package var size: TargetCount
    /// The sizes of the first batches, before `size` applies, or `nil` if all batches have the same size.
    package var ramp: [TargetCount]?
    package var pause: Milliseconds
    /// The number of failed targets that the whole step tolerates before it halts.
    package var maxFailures: TargetCount

    package init(
        size: TargetCount,
        ramp: [TargetCount]? = nil,
        pause: Milliseconds,
        maxFailures: TargetCount
    ) {
        self.size = size
        self.ramp = ramp
        self.pause = pause
        self.maxFailures = maxFailures
    }

    /// Returns the size of a zero-based batch for `total` targets.
    ///
    /// It is at least 1.
    package func size(ofBatch number: Int, of total: Int) -> Int {
        let ramp = self.ramp ?? []
        return max(1, (ramp.indices.contains(number) ? ramp[number] : self.size).resolved(of: total))
    }

    /// How many batches `total` targets make.
    package func count(of total: Int) -> Int {
        var left = total
        var number = 0
        while left > 0 {
            left -= self.size(ofBatch: number, of: total)
            number += 1
        }
        return number
    }

    /// `2 at once, 30s between batches, halts at the first failure`.
    package var summary: String {
        func text(_ count: TargetCount) -> String {
            switch count {
            case .number(let number): "\(number)"
            case .percent(let percent): "\(percent)%"
            }
        }
        var parts: [String] = []
        if let ramp = self.ramp, !ramp.isEmpty {
            parts.append("\(ramp.map(text).joined(separator: ", then ")), then \(text(self.size)) at once")
        } else {
            parts.append(self.size == .number(1) ? "one at a time" : "\(text(self.size)) at once")
        }
        if self.pause > .zero {
            parts.append("\(self.pause) between batches")
        }
        parts.append(
            self.maxFailures == .number(0)
                ? "stops at the first failure" : "stops when more than \(text(self.maxFailures)) have failed"
        )
        return parts.joined(separator: ", ")
    }

    /// One target after the other, halting at the first failure.
    package static let oneByOne = Batch(size: .number(1), pause: .zero, maxFailures: .number(0))

    private enum CodingKeys: String, CodingKey {
        case size = "size"
        case ramp = "ramp"
        case pause = "pause"
        case maxFailures = "maxFailures"
    }
}
