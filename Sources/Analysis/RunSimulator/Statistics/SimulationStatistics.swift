// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The results of simulating one runbook in one scenario with many random seeds.
package struct SimulationStatistics: Hashable, Sendable {
    /// A path that some of the simulations took.
    package struct Path: Hashable, Sendable {
        /// The step names in order.
        ///
        /// A step that a loop repeats is listed once.
        package var steps: [String]
        package var ending: String
        package var count: Int
        package var firstSeed: UInt64
        /// The reason for the first failure on this path, or `nil` if there was none.
        package var reason: String?
    }

    private struct Failure: Hashable, Sendable {
        let seed: UInt64
        let reason: String
    }

    package let scenario: String
    package let runbook: String
    package private(set) var count = 0
    /// The number of simulations that succeeded without harm or a remaining outage.
    package private(set) var successCount = 0
    package private(set) var harmCount = 0
    package private(set) var firstHarmfulSeed: UInt64?
    private var counts: [Path: Int] = [:]
    private var seeds: [Path: UInt64] = [:]
    private var failures: [Path: Failure] = [:]
    /// The time from the first fault to recovery for each successful simulation, unsorted.
    private var recoveries: [Milliseconds] = []

    package init(scenario: String, runbook: String) {
        self.scenario = scenario
        self.runbook = runbook
    }

    package mutating func add(_ result: SimulationResult) {
        self.count += 1
        if !result.harms.isEmpty {
            self.harmCount += 1
            self.firstHarmfulSeed = self.firstHarmfulSeed ?? result.seed
        }
        if result.isSuccessful {
            self.successCount += 1
            self.recoveries.append(result.recovery)
        }
        let path = Path(steps: result.stepNames, ending: result.endingText, count: 0, firstSeed: 0)
        self.counts[path, default: 0] += 1
        self.seeds[path] = self.seeds[path] ?? result.seed
        self.failures[path] = self.failures[path] ?? result.failureReason.map { Failure(seed: result.seed, reason: $0) }
    }

    /// Merges the statistics of other simulations.
    ///
    /// The result does not depend on how they were partitioned.
    package mutating func add(_ others: Self) {
        self.count += others.count
        self.successCount += others.successCount
        self.harmCount += others.harmCount
        self.firstHarmfulSeed = [self.firstHarmfulSeed, others.firstHarmfulSeed].compactMap { $0 }.min()
        self.recoveries += others.recoveries
        self.counts.merge(others.counts) { $0 + $1 }
        self.seeds.merge(others.seeds) { min($0, $1) }
        self.failures.merge(others.failures) { $0.seed < $1.seed ? $0 : $1 }
    }

    /// The paths, most frequent first, with ties in order of first occurrence.
    package var paths: [Path] {
        self.counts.map { path, count in
            Path(
                steps: path.steps,
                ending: path.ending,
                count: count,
                firstSeed: self.seeds[path] ?? 0,
                reason: self.failures[path]?.reason
            )
        }
        .sorted { ($1.count, $0.firstSeed) < ($0.count, $1.firstSeed) }
    }

    /// Returns a percentile of the recovery time, or `nil` if nothing recovered.
    package func percentile(_ percent: Int) -> Milliseconds? {
        let sorted = self.recoveries.sorted()
        guard !sorted.isEmpty else {
            return nil
        }
        // Use the nearest rank, so that the result is an actual sample.
        let rank = (sorted.count * percent + 99) / 100
        return sorted[min(max(rank, 1), sorted.count) - 1]
    }

    /// Returns a histogram of the recovery times, with at most `bars` equal buckets from the fastest to the slowest.
    package func histogram(bars: Int) -> [(from: Milliseconds, count: Int)] {
        guard let least = self.recoveries.min(), let most = self.recoveries.max(), bars > 0 else {
            return []
        }
        // Each bucket starts at a whole second, to match its label.
        let second: Int64 = 1_000
        let first = least.count / second * second
        let width = ((most.count - first) / Int64(bars) / second + 1) * second
        var counts = [Int](repeating: 0, count: Int((most.count - first) / width) + 1)
        for recovery in self.recoveries {
            counts[Int((recovery.count - first) / width)] += 1
        }
        return counts.enumerated().map { (Milliseconds(first + Int64($0.offset) * width), $0.element) }
    }
}

extension SimulationResult {
    /// The names of the steps in the order in which they were first entered.
    fileprivate var stepNames: [String] {
        var seen: Set<StepName> = []
        return self.path.map(\.stepName).filter { seen.insert($0).inserted }.map(\.text)
    }

    fileprivate var endingText: String {
        let endings = self.runs.count > 1 ? self.runs.map { $0.ending ?? self.ending } : [self.ending]
        let words = endings.map { ending in
            switch ending {
            case .ended(let outcome, _): outcome.rawValue
            case .notStarted: "not_started"
            case .unfinished: "unfinished"
            }
        }
        return words.joined(separator: ", ") + (self.impact?.endsInOutage ?? false ? ", with an outage left" : "")
    }
}
