// Selfheal
// SPDX-License-Identifier: Apache-2.0

// Swift names the key of an unlabelled associated value `_0`, and stores contain that key.
// swift-format-ignore-file: NoLeadingUnderscores

package import RunVocabulary

/// A number of targets, given as such or as a share of all.
package enum TargetCount: Hashable, Sendable, Codable {
    case number(Int)
    case percent(Int)

    /// The largest number that a runbook may give.
    package static let limit = 100_000

    /// Parses `3` or `25%`, and fails for a value below `least`.
    package init?(text: String, least: Int) {
        if let number = Int(text), (least...Self.limit).contains(number) {
            self = .number(number)
        } else if text.hasSuffix("%"), let percent = Int(text.dropLast()), (least...100).contains(percent) {
            self = .percent(percent)
        } else {
            return nil
        }
    }

    package var text: String {
        switch self {
        case .number(let number): "\(number)"
        case .percent(let percent): "\(percent)%"
        }
    }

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
    /// `true` if failed targets do not halt the step but fail it at its end, and otherwise `nil`.
    package var keepsGoing: Bool?
    /// Expressions that replace `size`, `pause` and `maxFailures` when the step starts.
    package var computedSize: Expression?
    package var computedPause: Expression?
    package var computedMaxFailures: Expression?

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

    package var expressions: [Expression] {
        [self.computedSize, self.computedPause, self.computedMaxFailures].compactMap { $0 }
    }

    package var isComputed: Bool {
        self.computedSize != nil || self.computedPause != nil || self.computedMaxFailures != nil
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
        let size = self.computedSize.map { "'\($0.text)'" } ?? self.size.text
        let failures = self.computedMaxFailures.map { "'\($0.text)'" } ?? self.maxFailures.text
        var parts: [String] = []
        if let ramp = self.ramp, !ramp.isEmpty {
            parts.append("\(ramp.map(\.text).joined(separator: ", then ")), then \(size) at once")
        } else {
            parts.append(size == "1" ? "one at a time" : "\(size) at once")
        }
        if self.pause > .zero || self.computedPause != nil {
            parts.append("\(self.computedPause.map { "'\($0.text)'" } ?? self.pause.description) between batches")
        }
        if self.keepsGoing == true {
            parts.append("tries every target, and then fails if any has failed")
        } else {
            parts.append(
                failures == "0" ? "stops at the first failure" : "stops when more than \(failures) have failed"
            )
        }
        return parts.joined(separator: ", ")
    }

    /// One target after the other, halting at the first failure.
    package static let oneByOne = Batch(size: .number(1), pause: .zero, maxFailures: .number(0))

    private enum CodingKeys: String, CodingKey {
        case size = "size"
        case ramp = "ramp"
        case pause = "pause"
        case maxFailures = "maxFailures"
        case keepsGoing = "keepsGoing"
        case computedSize = "computedSize"
        case computedPause = "computedPause"
        case computedMaxFailures = "computedMaxFailures"
    }
}
