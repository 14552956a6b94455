// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

// A field that a real probe reports is not unknown in a proof, or an action that depends on it would never be checked.
// Each case has an unapproved action that runs only for a certain field value, most of which require a node to die.
@Suite struct ObservedFieldTests {
    private static func runbook(_ probe: String, _ condition: String) -> String {
        let steps = """
              - id: look
                probe: { \(probe) }
              - id: move
                when: steps.look.results.exists(r, \(condition))
                run: { targets: "[brokers[0]]", command: [move], effect: moves_data }
                timeout: 1m
            """
        return Prover.runbook(steps, head: "  brokers: { role: kafka_broker }")
    }

    private static let members = "targets: ensemble, zookeeper: { ask: [mntr] }"
    private static let brokers = "targets: brokers, kafka: { ask: [metadata] }"

    @Test(arguments: [
        (members, "r.synced_followers == 1 && r.quorum_size == 3"), (members, "r.version != ''"),
        ("targets: \"[ensemble[2]]\", zookeeper: { ask: [mntr] }", "r.synced_followers == 1"),
        (brokers, "r.alive_brokers == 2 && r.broker_id == 1"), (brokers, "r.latency < duration('1s')"),
    ])
    func `an action guarded by a field is checked, and the simulator agrees`(probe: String, condition: String) throws {
        let report = try Prover(faults: 1, begin: ["ensemble": [.up]]).report(on: Self.runbook(probe, condition))
        #expect(report.violated.contains { $0.contains("approv") }, "\(report.violated)")
        #expect(report.areTracesReal)
    }

    // A broker answers within a millisecond in a proof, and within three in the simulator.
    @Test func `a divergence between the verifier and the simulator is reported`() throws {
        let report = try Prover().report(on: Self.runbook(Self.brokers, "r.latency < duration('2ms')"))
        #expect(
            report.firstTrace?.simulatorDifference == "the run ends as succeeded, but in the search it is at 'move'"
        )
    }
}
