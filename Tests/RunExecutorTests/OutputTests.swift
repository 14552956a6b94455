// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests how much output is retained from many hosts.
@Suite struct OutputTests {
    private static let text = String(repeating: "0123456789abcde\n", count: 8_192)

    /// Returns the bytes of output in a run's records, and the number of records that report truncation.
    private static func kept(_ life: EngineIncarnation) -> (bytes: Int, cut: Int, shares: Set<Int>) {
        var (bytes, cut) = (0, 0)
        var shares: Set<Int> = []
        for case .ended(_, let report, _) in life.journal.events {
            bytes += report.standardOutput.utf8.count + report.standardError.utf8.count
            shares.insert(report.standardOutput.utf8.count)
            cut += report.isOutputCut ? 1 : 0
        }
        return (bytes, cut, shares)
    }

    // A thousand verbose hosts fill neither memory nor the journal, and no host takes another's share.
    @Test(
        arguments: [
            Sample.oneCommand("effect: changes, batch: { size: 1000 }"),
            Sample.oneCommand().replacing(
                "    run: { targets: nodes, command: [act], effect: changes }\n    timeout: 1m",
                with: """
                        for_each: { as: node, in: nodes, serial: 1000 }
                        steps:
                          - id: each
                            run: { targets: "[node]", command: [act], effect: changes }
                            timeout: 1m
                    """
            ),
        ]
    )
    func `a step over a thousand hosts shares its output limit equally and marks truncation`(
        runbook: String
    ) async throws {
        let binding = try PlanFixture.binding(runbook, nodes: 1_000)
        let life = EngineIncarnation(binding)
        life.hosts.say(Self.text, by: "act")
        #expect(try await life.run() == .succeeded)
        let (bytes, cut, shares) = Self.kept(life)
        #expect(bytes <= CommandReport.stepLimit)
        #expect(bytes > CommandReport.stepLimit * 9 / 10)
        #expect(cut == 1_000)
        #expect(shares.count == 1)
        let records = life.journal.events.reduce(0) { $0 + $1.record.body.count }
        #expect(records < 2 * CommandReport.stepLimit)
    }

    @Test func `few hosts each get the full output limit, and the runbook sees the truncation`() async throws {
        let more = """
              - id: whole
                choose:
                  - when: steps.act.results.exists(r, r.output_cut)
                    next: cut
                  - otherwise: done
              - id: done
                finish: { outcome: succeeded }
              - id: cut
                finish: { outcome: escalated }
            """
        let life = EngineIncarnation(try PlanFixture.binding(Sample.oneCommand(step: more)))
        life.hosts.say(Self.text, by: "act")
        #expect(try await life.run() == .escalated)
        let shares = Self.kept(life).shares
        #expect(shares.allSatisfy { $0 <= CommandReport.outputLimit && $0 > CommandReport.outputLimit - 64 })
        let small = EngineIncarnation(try PlanFixture.binding(Sample.oneCommand(step: more)))
        small.hosts.say("little", by: "act")
        #expect(try await small.run() == .succeeded)
    }

    @Test(arguments: [(0, "password=abc"), (1, "password=***")])
    func `a failed command's password is masked in the journal`(status: Int, stored: String) async throws {
        let life = EngineIncarnation(try PlanFixture.binding(Sample.oneCommand(), nodes: 1))
        life.hosts.say("password=abc", by: "act")
        life.hosts.end("act", with: [.exited(status: status)])
        _ = try await life.run()
        #expect(
            life.journal.holds { event in
                guard case .ended(_, let end, _) = event else { return false }
                return end.standardError == stored && end.masked == (status == 0 ? nil : ["stderr"])
            }
        )
    }
}
