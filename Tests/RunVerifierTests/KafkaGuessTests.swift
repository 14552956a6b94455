// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// The verifier reaches both sides of a condition over the kafka probe's fields that its model lacks.
@Suite struct KafkaGuessTests {
    @Test(arguments: [
        "r.displaced_leaders > 0", "r.throttled", "size(r.hanging_transactions) > 0", "size(r.moves) > 0",
        "r.stalled_moves > 0", "r.move_backlog > 1000", "r.drain_partitions > 0", "size(r.drain_obstacles) > 0",
        "size(r.election_losses) > 0", "r.exited",
    ])
    func `both steps are reached`(condition: String) throws {
        let found = "steps.look.results.exists(r, \(condition))"
        let plan = try Prover.plan(
            """
            runbook: sample
            targets: { brokers: { role: kafka_broker } }
            report_to: [oncall]
            steps:
              - id: look
                probe:
                  targets: brokers
                  kafka: { ask: [replication, process, throttles, transactions, moves, drain, election] }
              - { id: found, when: "\(found)", run: { local: true, command: [one], effect: reads } }
              - { id: absent, when: "!\(found)", run: { local: true, command: [other], effect: reads } }
            """
        )
        let report = try Prover(faults: condition == "r.exited" ? 1 : 0, nodes: ["kafka_broker": 2]).report(on: plan)
        let text = report.text(of: plan, took: .seconds(1))
        #expect(report.isProved && report.warnings.isEmpty && report.untried.isEmpty, "\(text)")
    }
}
