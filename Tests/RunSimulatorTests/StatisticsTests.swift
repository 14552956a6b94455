// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunPlan
import RunSimulator
import RunVocabulary
import Testing

@Suite struct StatisticsTests {
    private static func result(
        seed: UInt64,
        took seconds: Int64,
        _ ending: SimulationResult.Ending = .ended(.succeeded, reason: ""),
        path: [StepKey] = ["look", "each", "each[0]/start", "each[1]/start", "done"],
        harm: Bool = false
    ) -> SimulationResult {
        let end = Instant(milliseconds: seconds * 1_000)
        return SimulationResult(
            scenario: "storm",
            runbook: "mend",
            seed: seed,
            ending: ending,
            timeline: harm ? [TimelineEntry(at: end, .harm, "data is gone")] : [],
            path: path,
            moments: [],
            startedAt: Instant(milliseconds: 0),
            endedAt: end
        )
    }

    @Test func `percentiles are observed durations of successful runs only`() {
        var statistics = SimulationStatistics(scenario: "storm", runbook: "mend")
        #expect(statistics.percentile(50) == nil)
        for second in (1...100).reversed() {
            statistics.add(Self.result(seed: UInt64(second), took: Int64(second)))
        }
        statistics.add(Self.result(seed: 101, took: 9_999, .ended(.escalated, reason: "")))
        statistics.add(Self.result(seed: 102, took: 9_999, harm: true))
        #expect(
            [50, 95, 99, 100].map { statistics.percentile($0) } == [
                .seconds(50), .seconds(95), .seconds(99), .seconds(100),
            ]
        )
        #expect(statistics.count == 102 && statistics.successCount == 100)
        #expect(statistics.harmCount == 1 && statistics.firstHarmfulSeed == 102)
        #expect(statistics.histogram(bars: 12).reduce(0) { $0 + $1.count } == 100)
    }

    @Test func `paths are grouped by their steps and outcome`() {
        var statistics = SimulationStatistics(scenario: "storm", runbook: "mend")
        statistics.add(Self.result(seed: 7, took: 3, .ended(.escalated, reason: ""), path: ["look", "give_up"]))
        for seed in UInt64(8)...10 {
            statistics.add(Self.result(seed: seed, took: 3))
        }
        #expect(statistics.paths.map(\.steps) == [["look", "each", "start", "done"], ["look", "give_up"]])
        #expect(statistics.paths.map(\.count) == [3, 1])
        #expect(statistics.paths.map(\.firstSeed) == [8, 7])
        #expect(statistics.paths.map(\.ending) == ["succeeded", "escalated"])
        #expect(statistics.text.contains("75.0 %  succeeded: look each start done  (--seed 8)"), "\(statistics.text)")
    }

    @Test func `repeated simulations give the same bytes regardless of dictionary order`() throws {
        func report() throws -> String {
            let plan = try SimulationFixture.plan("zookeeper_quorum_loss")
            let scenario = try SimulationFixture.scenario("quorum_down")
            var statistics = SimulationStatistics(scenario: scenario.name, runbook: plan.source)
            for seed in UInt64(1)...10 {
                statistics.add(try SimulationFixture.run(plan, in: scenario, seed: seed))
            }
            #expect(statistics.successCount == 10)
            return statistics.text + statistics.json.text + SimulationStatistics.comparison(statistics, statistics)
        }
        #expect(try report() == report())
    }

    // The statistics do not depend on the number of cores. The test splits the same simulations into parts of every
    // size and merges them in a different order.
    @Test func `merged partial statistics equal the whole, in any order`() throws {
        let plan = try SimulationFixture.plan("zookeeper_quorum_loss")
        let scenario = try SimulationFixture.scenario("quorum_down")
        let results = try (UInt64(1)...12).map { try SimulationFixture.run(plan, in: scenario, seed: $0) }
        var whole = SimulationStatistics(scenario: scenario.name, runbook: plan.source)
        for result in results {
            whole.add(result)
        }
        for size in 1...12 {
            let parts = stride(from: 0, to: results.count, by: size).map { start in
                var part = SimulationStatistics(scenario: scenario.name, runbook: plan.source)
                for result in results[start..<min(start + size, results.count)] {
                    part.add(result)
                }
                return part
            }
            var sum = SimulationStatistics(scenario: scenario.name, runbook: plan.source)
            for part in parts.reversed() {
                sum.add(part)
            }
            #expect(sum.text == whole.text && sum.json.text == whole.json.text, "parts of \(size)")
            #expect(SimulationStatistics.svg([sum]) == SimulationStatistics.svg([whole]), "parts of \(size)")
        }
    }

    @Test func `the chart has a bar for each non-empty bucket, and the percentiles`() throws {
        var statistics = SimulationStatistics(scenario: "a <storm>", runbook: "mend & end")
        for second in 1...100 {
            statistics.add(Self.result(seed: UInt64(second), took: Int64(second)))
        }
        let svg = SimulationStatistics.svg([statistics])
        #expect(svg.hasPrefix("<svg xmlns=\"http://www.w3.org/2000/svg\"") && svg.hasSuffix("</svg>\n"))
        #expect(svg.contains("mend &amp; end in a &lt;storm&gt;, 100 simulations"))
        #expect(svg.contains(">P50 50s<") && svg.contains(">P95 1m35s<") && svg.contains(">P99 1m39s<"))
        #expect(svg.components(separatedBy: "<title>").count - 1 > 20)
        let none = SimulationStatistics.svg([SimulationStatistics(scenario: "s", runbook: "r")])
        #expect(none.contains("no simulation was successful"))
    }

    @Test func `the same seed always gives the same result`() throws {
        let plan = try SimulationFixture.plan("zookeeper_quorum_loss")
        let scenario = try SimulationFixture.scenario("quorum_down")
        let first = try SimulationFixture.run(plan, in: scenario, seed: 5).json.text
        for _ in 1...100 {
            #expect(try SimulationFixture.run(plan, in: scenario, seed: 5).json.text == first)
        }
    }
}
