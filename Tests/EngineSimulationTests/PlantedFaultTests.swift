// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

/// Tests that each fault planted in the engine is detected and shrinks to a transcript.
@Suite struct PlantedFaultTests {
    /// Returns a trial for every distinct crash point of a small run, followed by random trials for all runbooks.
    private static func trials() async throws -> [(name: String, trial: Trial)] {
        let small = "restart_service"
        let places = try await Shipped.stage(small).run(Trial(seed: 1)).places
        let sweep = places.map { (name: small, trial: Trial(seed: 1, crashes: [$0])) }
        let drawn = (1...UInt64(30)).map { seed in
            (name: Shipped.names[Int(seed) % Shipped.names.count], trial: Trial.drawn(seed: seed, jobs: 200))
        }
        return sweep + drawn
    }

    private static func timeLimit(_ fault: PlantedFault) -> Double {
        // An engine that loses its wake-up always hits the timeout, so keep it short. Any other wakes immediately.
        fault == .loseWake ? 0.3 : 60
    }

    // A canary that fails if these checks ever stop detecting faults.
    @Test(arguments: PlantedFault.allCases)
    func `a planted engine bug is found and minimized to the fewest faults`(
        fault: PlantedFault
    ) async throws {
        let trials = try await Self.trials()
        for (name, trial) in trials {
            let stage = try Shipped.stage(name)
            let timeLimit = Self.timeLimit(fault)
            let verdict = await stage.run(trial, planted: fault, timeLimit: timeLimit)
            guard !verdict.violations.isEmpty else {
                continue
            }
            let (least, why) = await stage.shrink(trial, planted: fault, timeLimit: timeLimit)
            #expect(!why.violations.isEmpty)
            #expect(least.crashes.count <= trial.crashes.count)
            #expect(why.transcript.contains { $0.contains("✗") })
            return
        }
        Issue.record("\(fault.rawValue) was not found in \(trials.count) trials")
    }
}
