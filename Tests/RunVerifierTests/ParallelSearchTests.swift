// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// Tests that a search gives the same result on several cores as on one.
@Suite struct ParallelSearchTests {
    private struct Found: Equatable {
        var counts: [Int]
        var statesByFaults: [Int]
        var reached: Set<StepName>
        var text: String
    }

    private static func found(_ verification: Verification, with runner: ParallelRunner?) throws -> Found {
        let exploration = verification.explore(with: runner)
        let report = VerificationReport(verification, exploration)
        return Found(
            counts: [exploration.states, exploration.transitions, exploration.runStates, exploration.machineSteps],
            statesByFaults: exploration.statesByFaults,
            reached: exploration.reached,
            text: report.text(of: verification.binding.plan, took: .seconds(1))
        )
    }

    // Counts, verdicts and counterexamples do not depend on thread timing. A runbook without its guards is searched by
    // one thread in order, in reverse order, and by two threads.
    @Test(arguments: ["rolling_restart_zookeeper", "restart_service"])
    func `counts, verdicts and counterexamples do not depend on the number of workers`(name: String) throws {
        var plan = try Prover.plan(Prover.shipped(name))
        for region in plan.regions.indices {
            for state in plan.regions[region].states.indices {
                plan.regions[region].states[state].require = nil
            }
        }
        let verification = try Prover(faults: 1, lies: 1, crashes: 1).verification(of: plan)
        let alone = try Self.found(verification, with: nil)
        #expect(alone.text.contains("✗"))
        let reversed = try Self.found(verification) { count, body in
            for number in (0..<count).reversed() {
                body(number)
            }
        }
        let together = try Self.found(verification) { count, body in
            DispatchQueue.concurrentPerform(iterations: count, execute: body)
        }
        #expect(reversed == alone)
        #expect(together == alone)
    }
}
