// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// A property is proved only if the model could have violated it.
@Suite struct ApplicabilityTests {
    private static let data = "the run never loses or forks data"
    private static let quorum = "the run never breaks a quorum"
    private static let limit = "the run takes down at most 1 of 'nodes'"
    private static let ask =
        "{ id: ask, approve: { message: Go?, from: [role:sre], timeout: 5m, on_timeout: refused } }"
    private static let atMostOne = "at_most: { down_by_us: 1, of: nodes }"

    private static func runbook(role: String = "web", _ property: String = "", _ steps: String...) -> String {
        """
        runbook: sample
        targets: { nodes: { role: \(role) } }
        \(property.isEmpty ? "" : "properties: [{ \(property) }]")
        steps: [\(steps.joined(separator: ", "))]
        on_failure: [{ id: tell, notify: { channels: [oncall], message: failed } }]
        """
    }

    private static func act(_ effect: String, on targets: String = "nodes", id: String = "act") -> String {
        "{ id: \(id), run: { targets: '\(targets)', command: [\(id)], effect: \(effect) } }"
    }

    private static func verdict(_ property: String, in report: VerificationReport) throws -> String {
        let item = try #require(report.items.first { $0.text.hasPrefix(property) })
        return String("\(item.verdict)".prefix { $0 != "(" })
    }

    // MARK: Built-in properties

    @Test(arguments: ["wipes", "moves_data", "promotes"])
    func `data and quorums of a role without either do not apply, and fail nothing`(effect: String) throws {
        let text = Self.runbook(role: "postgres", "", Self.ask, Self.act(effect))
        let report = try Prover(faults: 1).report(on: text)
        #expect(
            try [Self.data, Self.quorum].map { try Self.verdict($0, in: report) } == ["notApplicable", "notApplicable"]
        )
        #expect(try Self.verdict("every step that can lose data", in: report) == "holds" && report.isProved)
        let shown = try report.text(of: Prover.plan(text), took: .seconds(1))
        #expect(shown.contains("- \(Self.data): does not apply: the model cannot judge what 'act' can do to data"))
        #expect(shown.contains("5 properties hold on every path within these bounds; 2 do not apply"), "\(shown)")
    }

    @Test(arguments: [(["wipes"], "holds"), (["moves_data"], "notApplicable"), (["wipes", "moves_data"], "narrowed")])
    func `the data of brokers is proved only for the effects that the model has`(
        effects: [String],
        expected: String
    ) throws {
        let steps = effects.map { Self.act($0, on: "[nodes[0]]", id: $0) }.joined(separator: ", ")
        let report = try Prover().report(on: Self.runbook(role: "kafka_broker", "", Self.ask, steps))
        #expect(try Self.verdict(Self.data, in: report) == expected)
    }

    @Test func `a runbook that changes nothing proves only that it ends`() throws {
        let report = try Prover().report(on: Self.runbook(role: "zookeeper", "", "{ id: rest, pause: 1s }"))
        let proved = report.items.filter { if case .holds = $0.verdict { true } else { false } }
        #expect(proved.map(\.text) == ["every path ends"] && report.isProved)
    }

    // MARK: Declared properties

    @Test func `the simulated selection grows until the limit can be exceeded`() throws {
        #expect(try Prover().report(on: Self.runbook(Self.atMostOne, Self.act("stops"))).violated == [Self.limit])
        let one = try Prover().report(on: Self.runbook(Self.atMostOne, Self.act("stops", on: "[nodes[0]]")))
        #expect(try Self.verdict(Self.limit, in: one) == "holds" && one.nodes == 3)
        let both = "{ id: act, run: { targets: nodes, command: [a], effect: changes, batch: { size: 2 } } }"
        let together = try Prover().report(on: Self.runbook("never: { together: [act, act] }", both))
        #expect(together.violated == ["never together: act, act"])
    }

    @Test(
        arguments: [
            (atMostOne, act("stops"), 1),
            ("at_most: { down_by_us: 9, of: nodes }", act("stops"), nil),
            (atMostOne, act("fences"), nil),
            (atMostOne, "{ id: act, run: { local: true, command: [stop-all], effect: stops } }", nil),
            (
                atMostOne,
                "{ id: act, run: { targets: 'nodes.slice(0, 1)', command: [a], effect: stops, batch: { size: 50% } } }",
                nil
            ),
            ("never: { together: [act, act] }", act("changes"), 1),
            (
                "never: { step: act, unless: 'nodes.filter(n, n != nodes[0]).all(n, n.serving)' }",
                "{ id: act, run: { targets: nodes, command: [a], effect: stops }, require: 'nodes[0].serving' }", 1
            ),
            ("after_in_doubt: { step: act, do: fix }", act("changes") + ", " + act("changes", id: "fix"), nil),
        ] as [(String, String, Int?)]
    )
    func `a declared property that the model cannot violate is not checked`(
        property: String,
        steps: String,
        nodes: Int?
    ) throws {
        let report = try Prover(nodes: nodes.map { ["nodes": $0] } ?? [:]).report(on: Self.runbook(property, steps))
        #expect(report.notChecked == [report.items[0].text] && !report.isProved, "\(report.items)")
    }

    @Test(arguments: [
        atMostOne, "never: { step: act, unless: 'size(nodes) > 0' }", "every_path: { passes: act, unless: succeeded }",
    ])
    func `a declared property that no path tests is vacuous`(property: String) throws {
        let report = try Prover().report(on: Self.runbook(property, Self.act("changes")))
        #expect(try Self.verdict("", in: report) == "vacuous")
    }

    @Test(arguments: [("web", "notApplicable"), ("zookeeper", "open")])
    func `an unfinished search leaves undecided only what can apply`(role: String, expected: String) throws {
        let plan = try Prover.plan(Self.runbook(role: role, "", Self.act("changes")))
        let report = try Prover(faults: 2, crashes: 1, nodes: ["nodes": 3]).verification(of: plan).report { search in
            var exploration = search.explore(while: { $0 < 10 })
            exploration.ending = .interrupted
            return exploration
        }
        #expect(try [Self.data, Self.quorum].map { try Self.verdict($0, in: report) } == [expected, expected])
        #expect(!report.isProved)
    }
}
