// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

// Goal: what a real probe tells is not unknown in a proof, where an act behind it would never be judged.
// Method: an act without approval that is decided only when the field has a certain value, for most of which a node must die.
@Suite struct SeenFieldTests {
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
    func `an act behind a field is judged, and the simulator agrees`(probe: String, condition: String) throws {
        let report = try Prover(faults: 1, begin: ["ensemble": [.up]]).report(on: Self.runbook(probe, condition))
        #expect(report.violated.contains { $0.contains("approv") }, "\(report.violated)")
        #expect(report.areTracesReal)
    }

    // A broker answers within a millisecond in a proof, and within three in the simulator.
    @Test func `where the two worlds part, that is said`() throws {
        let report = try Prover().report(on: Self.runbook(Self.brokers, "r.latency < duration('2ms')"))
        #expect(report.firstTrace?.otherwiseSimulated == "the run ends as succeeded, but in the search it is at 'move'")
    }
}
