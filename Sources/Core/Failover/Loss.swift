// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The records that a failover would lose: those known to be missing, an estimate for the time since, and what is unknown.
package struct Loss: Hashable, Sendable {
    /// The records that the source had at the measurement and that the target still lacks, by topic.
    package private(set) var missingByTopic: [String: Int64] = [:]
    /// `nil` without a measurement.
    package private(set) var missing: Int64?
    package private(set) var estimated: Int64?
    /// Whether both numbers together describe the whole loss.
    package private(set) var isComplete = false
    package private(set) var text: String
    package let skips: Skips
    private var rate = 0.0
    private let settings: FailoverSettings

    /// Compares the last measurement with what the target has now; `isLive` if it was just taken.
    package init(
        _ measurement: Measurement?,
        isLive: Bool,
        _ target: TargetState,
        _ direction: Direction,
        at now: Instant
    ) {
        self.settings = direction.settings
        self.skips = Skips(measurement, direction.settings)
        guard let measurement else {
            self.text =
                "The failover loses an unknown number of records: \(direction.source) cannot be measured now, "
                + "and no daemon has measured it."
            return
        }
        var copiedSince: Int64 = 0
        for (name, topic) in measurement.topics {
            let copy = target.topics[direction.copyName(of: name)]
            for (index, partition) in topic.partitions.enumerated() {
                let arrived = isLive ? 0 : max((copy?.end(of: index) ?? 0) - partition.copyEnd, 0)
                copiedSince += max(arrived - partition.missing, 0)
                if partition.missing > arrived {
                    self.missingByTopic[name, default: 0] += partition.missing - arrived
                }
            }
        }
        let age = isLive ? .zero : now.elapsed(since: measurement.at)
        self.rate = max(measurement.recordsPerSecond, Double(self.settings.peakWriteRate))
        let (missing, estimated) = (self.missingByTopic.values.reduce(0, +), Self.records(self.rate, in: age))
        (self.missing, self.estimated) = (missing, max(estimated - copiedSince, 0))
        let unmeasured = measurement.topics.filter { !$0.value.isMeasured }.keys
        let isRecent = isLive || measurement.isRecent(at: now, self.settings)
        self.isComplete = isRecent && unmeasured.isEmpty

        let largest = self.missingByTopic.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        let shares = largest.prefix(5).map { "\($0.key): \($0.value)" } + (largest.count > 5 ? ["…"] : [])
        let known = "\(missing) \(missing == 1 ? "record is" : "records are") known to be missing"
        let rate = "\(Self.text(ofRate: self.rate)) records per second"
        var lines = [known + (shares.isEmpty ? "." : " (\(shares.joined(separator: ", "))).")]
        lines.append(
            isLive
                ? "The write rate of \(direction.source) is about \(rate)."
                : "An estimated \(self.estimated ?? 0) more were written in the \(age.rounded) since \(direction.source) "
                    + "was measured, if its clients kept writing \(rate)."
        )
        var unknown = unmeasured.isEmpty ? [] : ["the lag of \(unmeasured.shortList)"]
        unknown += isLive ? [] : ["the real number of writes since the measurement, and any topics created since"]
        unknown += isRecent ? [] : ["all changes while no daemon was watching; the measurement is not recent"]
        self.text = (lines + (unknown.isEmpty ? [] : ["Unknown: \(unknown.joined(separator: "; "))."]))
            .joined(separator: "\n")
    }

    private var total: Int64? {
        self.missing.map { $0 + (self.estimated ?? 0) }
    }

    /// Whether the on-call engineer may approve it.
    package var isTolerated: Bool {
        self.isComplete && self.skips.topics.isEmpty
            && self.total.map { $0 + self.skips.largest <= self.settings.toleratedLoss } == true
    }

    /// The largest loss that an approval of this one covers, or `nil` if it covers any.
    package var allowance: Int64? {
        self.total.map { total in
            let grown = total + Self.records(self.rate, in: self.settings.fenceWithin)
            return self.isTolerated ? min(grown, self.settings.toleratedLoss - self.skips.largest) : grown
        }
    }

    /// An approval of an unknown loss, which has no allowance, also covers any skips.
    package func isCovered(by allowance: Int64?, skips approved: String? = nil) -> Bool {
        guard let allowance else {
            return true
        }
        return self.total.map { $0 <= allowance } == true && approved.map(self.skips.isCovered) != false
    }

    /// Whether at most the writes of this period are left to copy.
    package func isWithinWrites(of period: Milliseconds) -> Bool {
        self.isComplete && self.total.map { $0 <= Self.records(self.rate, in: period) } == true
    }

    private static func records(_ rate: Double, in period: Milliseconds) -> Int64 {
        Int64(min(rate * Double(period.count) / 1_000, 1e15).rounded(.up))
    }

    private static func text(ofRate rate: Double) -> String {
        rate >= 10 || rate == rate.rounded() ? "\(Int64(min(rate, 1e15).rounded()))" : "\(rate)"
    }
}
