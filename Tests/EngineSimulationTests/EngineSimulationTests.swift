// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import Testing

/// Crashes the real engine at every possible point, in randomly generated environments.
///
/// `SELFHEAL_SEEDS=1000` sets the number of random trials. `SELFHEAL_CRASHES=all` tries every crash point of every
/// runbook. A crash point is a job before which a crash leaves a state that no earlier crash leaves.
@Suite struct EngineSimulationTests {
    private static var crashesEverywhere: Bool {
        ProcessInfo.processInfo.environment["SELFHEAL_CRASHES"] == "all"
    }

    private static var seeds: UInt64 {
        ProcessInfo.processInfo.environment["SELFHEAL_SEEDS"].flatMap { UInt64($0) } ?? 1
    }

    private func expectNoViolation(_ stage: EngineScenario, _ trial: Trial, _ name: String) async {
        let verdict = await stage.run(trial)
        guard !verdict.violations.isEmpty else {
            return
        }
        let (least, why) = await stage.shrink(trial)
        let story = why.transcript.suffix(60).joined(separator: "\n")
        Issue.record("\(name), \(least): \(why.violations.joined(separator: "; "))\n\(story)")
    }

    @Test(arguments: Shipped.names)
    func `a run without faults finishes, and the same seed gives the same result`(name: String) async throws {
        let stage = try Shipped.stage(name)
        let first = await stage.run(Trial(seed: 1))
        #expect(first.violations.isEmpty, "\(first.violations)\n\(first.transcript.joined(separator: "\n"))")
        #expect(first.outcome != nil)
        let second = await stage.run(Trial(seed: 1))
        #expect(first.transcript == second.transcript)
        #expect(first.jobs == second.jobs)
    }

    // No action is repeated, lost or misreported, whichever job the engine crashes before.
    @Test(arguments: Shipped.names)
    func `no invariant is violated by a crash before any job`(name: String) async throws {
        let stage = try Shipped.stage(name)
        let whole = await stage.run(Trial(seed: 1))
        let places = whole.places
        let stride = Self.crashesEverywhere ? 1 : max(1, places.count / 6)
        for index in Swift.stride(from: 0, to: places.count, by: stride) {
            for tears in Self.crashesEverywhere ? [false, true] : [index / stride % 2 == 0] {
                await self.expectNoViolation(stage, Trial(seed: 1, crashes: [places[index]], tears: tears), name)
            }
        }
    }

    // The same holds with two crashes, duplicate requests, reordered answers, torn writes and cancellations.
    @Test(arguments: Shipped.names)
    func `no invariant is violated by random faults`(name: String) async throws {
        let stage = try Shipped.stage(name)
        let jobs = try #require(await stage.run(Trial(seed: 1)).jobs.first)
        for seed in 1...Self.seeds {
            let trial = Trial.drawn(seed: seed, jobs: UInt64(jobs))
            await self.expectNoViolation(stage, trial, name)
        }
    }
}
