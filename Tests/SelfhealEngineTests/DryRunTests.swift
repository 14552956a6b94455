// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunReports
import RunTestSupport
import RunVocabulary
import Testing

@testable import SelfhealEngine

/// A dry run continues past what it cannot know, and invents nothing.
@Suite struct DryRunTests {
    private static let read = "- { id: state, run: { local: true, command: [show], effect: reads } }"
    private static let output = "steps.state.results[0].stdout"

    private static func run(_ words: String) -> String {
        "run: { local: true, command: [\(words)], effect: changes }"
    }

    /// Returns the lines of the job without their notes, and the summary; all nodes are down.
    private func job(_ steps: String, calling others: [String: String] = [:]) async throws -> ([String], [String]) {
        let text = "runbook: it\ntargets: { nodes: { role: node } }\nsteps:\n\(steps)\n"
        let binding = try PlanFixture.binding(text, nodes: 2, calling: others)
        var lines: [String] = []
        let empty = DryRunReport(of: binding, width: 120, showsExpressions: false)
        var driver = DryRunDriver(binding, report: empty, probes: FakeHosts(), clock: JumpingClock()) { line in
            if case .job(let text) = line {
                lines.append(text.replacing("would run on this machine: ", with: "").replacing(#/  \(.*\)/#, with: ""))
            }
        }
        let summary = await driver.run().summary
        return (lines, summary)
    }

    @Test func `both sides are shown once, and a value that differs between them is a placeholder`() async throws {
        let (lines, summary) = try await self.job(
            """
            \(Self.read)
            - set: { same: "'s'", side: "''" }
            - if: \(Self.output).matches('a')
              then: [{ set: { side: "'left'" } }, { \(Self.run("a, '${{ side }}'")), cleanup: { \(Self.run("tidy")) } }]
              else: [{ \(Self.run("b")) }]
            - \(Self.run("c, '${{ same }}', '${{ side }}', '${{ run.id }}'"))
            """
        )
        let headings = lines.filter { $0.hasSuffix(":") }
        try #require(headings.count == 3 && headings[1].hasPrefix("unless "), "\(lines)")
        #expect(
            lines == [
                "show", headings[0], "  a left", headings[1], "  b", "c s '${{ side }}' ${{ run.id }}", headings[0],
                "  tidy",
            ]
        )
        #expect(summary[2] == "  commands:  5 (4 changing, 1 cleanup, 3 conditional, 1 with placeholders)")
    }

    @Test func `the body of a loop over an unknown list is shown once, with its call and its cleanup`() async throws {
        let sub = """
            runbook: sub
            parameters: { host: { type: string } }
            targets: { one: { nodes: ["${{ parameters.host }}"] } }
            steps: [{ run: { targets: one, command: [fix], effect: changes } }]
            """
        let (lines, _) = try await self.job(
            """
            - \(Self.run("begin"))
            - for_each: { as: node, in: "nodes.filter(n, n.serving)" }
              steps:
                - run: { targets: "[node]", service: app, do: stop }
                  cleanup: { run: { service: app, do: start } }
                - call: { runbook: sub.yaml, with: { host: node.name } }
            """,
            calling: ["sub.yaml": sub]
        )
        #expect(
            lines == [
                "begin", "for each node in nodes.filter(n, n.serving):", "  would run on ${{ node }}: service app stop",
                "  would run on ${{ one }}: fix", "  would run on ${{ node }}: service app start",
            ]
        )
    }

    @Test func `the remedy after a wait that may time out is shown`() async throws {
        let (lines, summary) = try await self.job(
            """
            - { id: recover, wait: { targets: nodes, tcp: { port: app }, until: result.open }, timeout: 1h, if_timed_out: fix }
            - finish: { outcome: not_needed }
            - { id: fix, \(Self.run("fix")) }
            - pause: 2h
            """
        )
        #expect(lines[0].contains("now: false") && lines.contains("  would end here as not_needed"), "\(lines)")
        #expect(lines.suffix(3) == ["if 'recover' times out:", "  fix", "  would pause for 2h"], "\(lines)")
        #expect(summary[0].hasSuffix("hold, the run would end as succeeded (or, as shown above, as not_needed)"))
    }

    @Test func `an undecided jump back is not followed, and an input without a default is a placeholder`() async throws
    {
        let (lines, _) = try await self.job(
            """
            - { id: state, run: { local: true, command: [show], effect: reads }, max_visits: 5 }
            - { id: again, choose: [{ when: "\(Self.output) == ''", next: state }, { otherwise: ask }, { if_unknown: ask }], max_visits: 5 }
            - { id: ask, confirm: { message: Which, inputs: { disk: { type: string } } } }
            - \(Self.run("wipe, '${{ steps.ask.inputs.disk }}'"))
            """
        )
        #expect(lines.count { $0 == "show" } == 1 && lines.contains("  would go back to 'state'"), "\(lines)")
        #expect(lines.last == "wipe '${{ steps.ask.inputs.disk }}'", "\(lines)")
    }

    @Test func `a check that is false now, and a value that the real run lacks too, fail the dry run`() async throws {
        for step in ["ensure: nodes.all(n, n.serving)", Self.run("x, '${{ nodes[0].mode }}'")] {
            let (lines, summary) = try await self.job("- \(step)\n- \(Self.run("never"))")
            #expect(lines.isEmpty && summary[0].hasPrefix("dry run: the run would end as"), "\(lines) \(summary)")
            #expect(!summary[0].contains("as succeeded"))
        }
    }

    @Test func `a long script is shown whole only once`() async throws {
        let (lines, _) = try await self.job(#"- run: { targets: nodes, script: "a\nb\nc\nd", effect: changes }"#)
        #expect(
            lines == [
                "would run on n1: sh -c 'set -eu; a\nb\nc\nd'",
                "would run on n2: sh -c '<script of 4 lines, as above>'",
            ]
        )
    }

    @Test func `a plan fills in variables and the elements of loops`() throws {
        let text = """
            runbook: it
            targets: { nodes: { role: node } }
            steps:
              - set: { tag: "'v' + '1'", twice: "'a'" }
              - set: { twice: "'b'" }
              - for_each: { as: node, in: nodes }
                steps:
                  - \(Self.run("drain, '${{ node.name }}', '${{ tag }}', '${{ twice }}'"))
                  - run: { targets: "[node]", command: [join, "${{ node.name }}"], effect: changes }
            """
        let steps = PlanPreview(showing: try PlanFixture.binding(text, nodes: 2)).steps
        #expect(steps[3].commands.map(\.command.text) == ["drain n1 v1 '${{ twice }}'", "drain n2 v1 '${{ twice }}'"])
        #expect(steps[4].possible.map { "\($0.targets[0]): \($0.command.text)" } == ["n1: join n1", "n2: join n2"])
    }

    @Test func `approvers see the results so far, and one line for many like steps`() throws {
        let text = """
            runbook: it
            steps:
            \(Self.read)
            - { id: ask, approve: { message: Go, from: [role:sre], timeout: 1h, on_timeout: refused } }
            - { id: end, \(Self.run("finish, '${{ \(Self.output) }}'")) }
            \(String(repeating: "- \(Self.run("next, '${{ steps.end.succeeded }}'"))\n", count: 9))
            """
        var machine = RunMachine(binding: try PlanFixture.binding(text))
        let now = Instant(milliseconds: 0)
        for case .act(let act) in try machine.handle(.started(at: now)) {
            _ = try machine.handle(.began(act.effect, at: now))
            _ = try machine.handle(.ended(act.effect, CommandReport(.exited(status: 0), standardOutput: "42"), at: now))
        }
        let gate = try #require(machine.openGates.first?.gate)
        #expect(gate.message == "Go\nAffected hosts:\n  10 steps: changes the local machine")
        let commands = machine.preview(at: gate).steps[2...3].map { $0.commands[0].command.text }
        #expect(commands == ["finish 42", "next '${{ steps.end.succeeded }}'"])
    }
}
