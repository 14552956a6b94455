// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookSource
import Testing

/// Tests how guards, branches, groups and routes compile, and the names of steps without an id.
@Suite struct StructureTests {
    private static func checked(_ steps: String, head: String = "") -> CheckedRunbook {
        CheckedRunbook(path: "a.yaml", text: "runbook: a\n\(head)\nsteps: [\(steps)]\n")
    }

    private static func names(_ steps: String) throws -> [String] {
        try #require(self.checked(steps).plan).states.map(\.state.step.text)
    }

    @Test(arguments: [
        ("{ title: t, id: a, steps: [{ pause: 1s }] }", 138),
        ("{ title: t, when: 'true', steps: [{ pause: 1s }] }", 138),
        ("{ steps: [{ pause: 1s }] }", 103), ("{ if: 'true' }", 103), ("{ if: 'true', then: [] }", 111),
        ("{ if: 'true', then: { pause: 1s } }", 101), ("{ ensure: 'true', else: [{ pause: 1s }] }", 101),
        ("{ ensure: '1' }", 307), ("{ ensure: 'true', pause: 1s }", 113), ("{ ensure: 'true', then: [] }", 102),
        ("{ pause: 1s, if: 'true' }", 102), ("{ pause: 1s, if_unknown: escalate }", 102),
        ("{ ensure: 'true', if_unknown: continue }", 139),
        ("{ title: t, steps: [{ ensure: 'true' }], if_unknown: continue }", 139),
        ("{ finish: { outcome: failed, severity: warning } }", 234),
        ("{ pause: 1s, if_failed: escalte }", 201),
    ])
    func `a mistake has one error`(steps: String, code: Int) {
        let diagnostics = Self.checked(steps).diagnostics
        #expect(diagnostics.map { Int($0.code.number) } == [code], "\(diagnostics.map(\.message))")
    }

    @Test(arguments: [(10, true), (11, false)])
    func `nesting has a limit`(depth: Int, isValid: Bool) {
        let steps = (0..<depth).reduce("{ pause: 1s }") { inner, _ in "{ title: t, steps: [\(inner)] }" }
        #expect(Self.checked(steps).diagnostics.map(\.code.number) == (isValid ? [] : [137]))
    }

    @Test func `nested steps join their list, and every added jump leads forward`() throws {
        let steps = """
            { title: Outer, steps: [
              { id: ask, if: 'true', then: [{ id: a, pause: 1s }], else: [{ title: Inner, steps: [{ id: b, pause: 1s }] }] },
              { id: c, pause: 1s, if_failed: [{ id: d, pause: 1s }] }] }
            """
        let plan = try #require(Self.checked(steps).plan)
        let states = plan[Plan.main].states
        #expect(plan.regions.count == 1 && plan.format == Plan.formatVersion && plan.stateCount == 5)
        #expect(states.map(\.step.text) == ["ask", "a", "b", "c", "d", "escalate"])
        #expect(states.dropFirst().dropLast().map(\.routes.succeeded) == [.state(3), .state(3), .end, .fail])
        #expect(states[2].phases == ["Outer", "Inner"] && states[3].routes.timedOut == .state(4))
    }

    @Test func `a step that has the name of a route keeps its meaning`() throws {
        let steps = "{ id: a, pause: 1s, if_failed: fail }, { id: b, pause: 1s }, { id: fail, pause: 1s }"
        let plan = try #require(Self.checked(steps).plan)
        #expect(plan[Plan.main].states[0].routes.failed == .state(2))
    }

    @Test func `a name comes from the title or the command`() throws {
        let steps = """
            { title: "3 × Drain: the 'web' tier!", pause: 1s }, { title: Перезапуск, pause: 2s },
            { run: { local: true, command: [lbctl, drain, "${{ run.id }}"], effect: changes } },
            { title: Undo, pause: 1s }, { finish: { outcome: succeeded } }
            """
        let names = try Self.names(steps)
        #expect(names.prefix(3) == ["drain_the_web_tier", "pause", "run_lbctl_drain"])
        #expect(names[3].hasPrefix("undo_") && names[4] == "succeeded")
    }

    @Test func `a name survives the insertion of other steps, and avoids written ids`() throws {
        let before = try Self.names("{ pause: 1s }, { pause: 2s }, { id: pause, pause: 3s }")
        let after = try Self.names(
            "{ pause: 9s }, { pause: 2s }, { pause: 1s }, { pause: 1s }, { id: pause, pause: 3s }"
        )
        #expect(Set(before).count == 3 && Set(after).count == 5)
        #expect([after[2], after[1], after[4]] == before)
    }

    @Test func `one node is a list of one`() throws {
        let loop = "{ for_each: { as: n, in: all }, steps: [{ probe: { targets: n, tcp: { port: main } } }] }"
        let plan = try #require(Self.checked(loop, head: "targets: { all: { role: web } }").plan)
        guard case .probe(let probe) = plan.regions[1].states[0].action else {
            Issue.record("the loop has no probe")
            return
        }
        #expect(probe.targets?.nodes.text == "[n]")
    }
}
