// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import Testing

@Suite struct RandomnessTests {
    @Test func `the generator matches its reference output`() {
        var generator = SplitMix64(seed: 1_234_567)
        let numbers = (0..<3).map { _ in generator.next() }
        #expect(numbers == [6_457_827_717_110_365_317, 3_203_168_211_198_807_973, 9_817_491_932_198_370_423])
    }

    @Test func `skipping numbers equals drawing them`() {
        var (drawing, skipping) = (SplitMix64(seed: 5), SplitMix64(seed: 5))
        for _ in 0..<1_000 {
            _ = drawing.next()
        }
        skipping.skip(1_000)
        #expect(drawing == skipping)
        #expect(drawing.next() == skipping.next())
    }

    @Test func `removing events keeps the order of the others`() {
        var queue = EventQueue<Int>()
        var generator = SplitMix64(seed: 10)
        var expected: [(moment: Int64, number: Int)] = []
        for number in 0..<500 {
            let moment = Int64(generator.number(below: 40))
            queue.add(number, at: Instant(milliseconds: moment))
            expected.append((moment, number))
        }
        #expect(queue.nextMoment { $0 == 77 }?.milliseconds == expected[77].moment)
        #expect(queue.nextMoment { $0 == 500 } == nil)
        queue.removeAll { $0.isMultiple(of: 3) }
        expected.removeAll { $0.number.isMultiple(of: 3) }
        expected.sort { ($0.moment, $0.number) < ($1.moment, $1.number) }
        var taken: [Int] = []
        while let next = queue.take() {
            taken.append(next.event)
        }
        #expect(taken == expected.map(\.number))
    }

    @Test func `durations are drawn from exactly their range`() {
        var generator = SplitMix64(seed: 3)
        let range = Milliseconds(5)...Milliseconds(8)
        let drawn = (0..<1_000).map { _ in generator.length(in: range).count }
        #expect(Set(drawn) == [5, 6, 7, 8])
        let before = generator
        #expect(generator.length(in: Milliseconds(7)...Milliseconds(7)) == Milliseconds(7))
        #expect(generator == before)
    }

    @Test func `drawn durations match their p50 and p95`() throws {
        let scenario = try SimulationFixture.scenario(
            text: """
                scenario: slow
                cluster: { brokers: 1 }
                durations: { start_broker: { min: 20s, p50: 40s, p95: 3m, max: 15m }, stop_broker: { min: 1s, p95: 2s, max: 9s } }
                """
        )
        var generator = SplitMix64(seed: 3)
        func shares(_ length: DurationDistribution, _ limits: [Milliseconds]) -> [Int] {
            let drawn = (0..<10_000).map { _ in generator.length(in: length) }
            #expect(drawn.allSatisfy { length.range.contains($0) })
            return limits.map { limit in (drawn.count { $0 <= limit } + 50) / 100 }
        }
        let starts = shares(
            scenario.durations.startBroker,
            [.seconds(30), .seconds(40), .seconds(110), .minutes(3), .minutes(9)]
        )
        for (share, expected) in zip(starts, [25, 50, 73, 95, 98]) {
            #expect(abs(share - expected) <= 2, "\(starts)")
        }
        let stops = shares(scenario.durations.stopBroker, [Milliseconds(1_500), .seconds(2)])
        #expect(abs(stops[0] - 48) <= 2 && abs(stops[1] - 95) <= 2, "\(stops)")
    }

    // Probabilistic events occur at about their rate, and the same random seed always gives the same result. In two
    // hundred simulations, a broker may die, its start may fail, and the approver may not respond.
    @Test func `faults, command overrides and answers follow their probabilities`() throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: heal
                targets: { brokers: { role: kafka_broker } }
                steps:
                  - id: ask
                    approve: { message: May I?, from: [role:sre], timeout: 5m, on_timeout: refused }
                    if_refused: nobody
                  - id: start
                    run: { targets: brokers, service: kafka, do: start }
                    timeout: 5m
                  - id: done
                    finish: { outcome: succeeded }
                  - id: nobody
                    finish: { outcome: escalated }
                """
        )
        let scenario = try SimulationFixture.scenario(
            text: """
                scenario: dice
                cluster: { brokers: 1 }
                timeline: [{ at: { min: 1s, max: 20s }, kill: kafka1, chance: 70 }]
                people: { ada: { roles: sre, after: 1m, chance: 50 } }
                commands: [{ on: kafka1, fails: always, chance: 20 }]
                start: { at: 30s }
                """
        )
        var (killed, answered, failed) = (0, 0, 0)
        for seed in 1...200 as ClosedRange<UInt64> {
            let result = try SimulationFixture.run(plan, in: scenario, seed: seed)
            #expect(try SimulationFixture.run(plan, in: scenario, seed: seed).json.text == result.json.text)
            killed += result.timeline.contains { $0.kind == .fault } ? 1 : 0
            answered += result.outcome == .escalated ? 0 : 1
            failed += result.outcome == .failed ? 1 : 0
        }
        #expect((120...160).contains(killed) && (80...120).contains(answered), "\(killed), \(answered)")
        #expect((answered / 10...answered * 3 / 10).contains(failed), "\(failed) of \(answered)")
    }

    @Test func `events are ordered by time, then by insertion`() {
        var queue = EventQueue<Int>()
        var generator = SplitMix64(seed: 9)
        var expected: [(moment: Int64, number: Int)] = []
        for number in 0..<500 {
            let moment = Int64(generator.number(below: 40))
            queue.add(number, at: Instant(milliseconds: moment))
            expected.append((moment, number))
        }
        expected.sort { ($0.moment, $0.number) < ($1.moment, $1.number) }
        var taken: [Int] = []
        while let next = queue.take() {
            taken.append(next.event)
        }
        #expect(taken == expected.map(\.number))
        #expect(queue.isEmpty && queue.nextMoment == nil)
    }
}
