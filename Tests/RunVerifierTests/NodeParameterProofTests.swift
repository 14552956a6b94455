// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// Tests node parameters, labels and computed widths in the model.
@Suite struct NodeParameterProofTests {
    private static let roll = """
        runbook: roll
        parameters: { hosts: { type: nodes, role: web }, width: { type: int, default: 1 } }
        properties: [{ at_most: { down_by_us: 1, of: parameters.hosts } }]
        steps:
          - id: restart
            run: { targets: parameters.hosts, service: web, do: restart, batch: { size: parameters.width } }
            verify: { tcp: { port: main }, expect: result.open }
        """

    @Test(arguments: [(1, true), (2, false)])
    func `a computed size is verified on the chosen nodes`(width: Int64, isProved: Bool) throws {
        let plan = try Prover.plan(Self.roll)
        var prover = Prover()
        prover.parameters = SyntheticInventory.chosenParameters(for: plan, besides: [], counts: [:], from: nil)
        #expect(prover.parameters == ["hosts": .strings(["web1", "web2", "web3"])])
        prover.parameters["width"] = .int(width)
        let verdict = try prover.report(on: plan).items.first { $0.text.contains("at most 1") }?.verdict
        let isViolated = if case .violated? = verdict { true } else { false }
        let holds = if case .holds? = verdict { true } else { false }
        #expect(isProved ? holds : isViolated, "\(String(describing: verdict))")
    }

    @Test func `labels single out members of a quorum, and add other nodes`() throws {
        let plan = try Prover.plan(
            Prover.runbook(
                "  - pause: 1s",
                head: "  first: { role: zookeeper, labels: { tier: a } }\n  edge: { role: web, labels: { tier: b } }"
            )
        )
        let nodes = SyntheticInventory.make(for: plan, parameters: [:], counts: [:]).nodes
        #expect(nodes.map { "\($0.name) \($0.labels["tier"] ?? "-")" } == ["web1 b", "zk1 a", "zk2 -", "zk3 -"])
    }
}
