// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVerifier
import RunVocabulary
import Testing

/// Proves the named runbooks from a stale majority and from a short log, in which a plain start loses records.
@Suite struct CommittedRecordProofTests {
    struct Site: Sendable, CustomTestStringConvertible {
        let runbook: String
        let selection: String
        let role: String
        let service: String
        let begin: [NodeInitialState]
        /// The text that keeps the records, and one that does not.
        let safeguard: (String, String)

        var testDescription: String { self.runbook }
    }

    private static let property = "no start discards committed records that an order or an approver could keep"
    private static let sites = [
        Site(
            runbook: "zookeeper_quorum_loss",
            selection: "ensemble",
            role: "zookeeper",
            service: "zookeeper",
            begin: [.down, .restored, .cut],
            safeguard: ("if: confirmed.data_risk != ''", "if: size(confirmed.empty) > 9")
        ),
        Site(
            runbook: "kraft_quorum_loss",
            selection: "controllers",
            role: "kraft_controller",
            service: "kafka_controller",
            begin: [.down, .restored, .cut],
            safeguard: (" || size(assessed.need_approval) > 0", "")
        ),
        Site(
            runbook: "cascade_failure",
            selection: "brokers",
            role: "kafka_broker",
            service: "kafka",
            begin: [.down, .shortLog],
            safeguard: ("settled.to_start.filter(", "settled.down.filter(")
        ),
    ]

    @Test(arguments: sites)
    func `the shipped runbook keeps them, and does not without its safeguard`(site: Site) throws {
        let others: [String: [NodeInitialState]] =
            site.selection == "brokers" ? ["ensemble": [.up], "controllers": [.up]] : [:]
        let prover = Prover(begin: others.merging([site.selection: site.begin]) { $1 })
        let text = try Prover.shipped(site.runbook)
        let report = try prover.report(on: text)
        #expect(report.exploration.isComplete && report.items.contains { $0.text == Self.property })
        #expect(report.trace(of: Self.property) == nil)
        let mutant = text.replacing(site.safeguard.0, with: site.safeguard.1)
        #expect(try prover.report(on: mutant).trace(of: Self.property) != nil)
    }

    @Test(arguments: sites)
    func `a plain start loses them, also in the simulator`(site: Site) throws {
        let text = """
            runbook: plain
            targets: { nodes: { role: \(site.role) } }
            steps: [{ id: start, run: { targets: nodes, service: \(site.service), do: start } }]
            """
        let report = try Prover(nodes: ["nodes": 3], begin: ["nodes": site.begin]).report(on: text)
        let trace = try #require(report.trace(of: Self.property), "\(report.violated)")
        #expect(trace.isConfirmed && trace.simulatorDifference == nil)
    }
}
