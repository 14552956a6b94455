// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests the preview of a runbook before it runs.
@Suite struct PlanPreviewTests {
    private func preview(_ steps: String, nodes: Int = 5) throws -> PlanPreview {
        let text = """
            runbook: test
            title: A test
            severity: warning
            owner: us
            targets:
              all: { role: node }
              some: { nodes: [n1, n2] }
            steps:
            \(steps)

            """
        return PlanPreview(of: try PlanFixture.binding(text, nodes: nodes))
    }

    private func targets(_ expression: String) throws -> PlanPreview.TargetPreview? {
        let steps = """
              - id: look
                probe: { targets: some, tcp: { port: app } }
              - id: act
                run: { targets: "\(expression)", service: app, do: start }
                timeout: 10s
            """
        return try self.preview(steps).steps.last?.targets
    }

    @Test(
        arguments: [
            ("steps.look.results.filter(r, !r.open).map(r, r.target)", 2, ["n1", "n2"]),
            ("steps.look.results.filter(r, !r.open).map(r, r.target).slice(0, 1)", 2, ["n1", "n2"]),
            ("[steps.look.results.filter(r, !r.open).map(r, r.target)[0]]", 1, ["n1", "n2"]),
            ("[?steps.look.results.filter(r, !r.open).first().target]", 1, ["n1", "n2"]),
            ("[steps.look.results.first().value().target]", 1, ["n1", "n2"]),
            ("steps.look.results.exists(r, r.open) ? some : all", 5, ["n1", "n2", "n3", "n4", "n5"]),
            ("steps.look.results.filter(r, r.open).map(r, r.target) + some", 2, ["n1", "n2"]),
        ]
    )
    func `a computed list is bounded by its source`(
        expression: String,
        most: Int,
        names: [String]
    ) throws {
        guard case .computed(_, let atMost, let among) = try self.targets(expression) else {
            Issue.record("the targets of '\(expression)' are computed")
            return
        }
        #expect(atMost == most)
        #expect(among.map(\.text) == names)
    }

    @Test func `a loop is bounded by its list, and its steps target the list's nodes`() throws {
        let preview = try self.preview(
            """
              - id: look
                probe: { targets: some, tcp: { port: app } }
              - id: each
                for_each: { as: node, in: "steps.look.results.filter(r, !r.open).map(r, r.target)" }
                steps:
                  - id: start
                    run: { targets: "[node]", service: app, do: start }
                    timeout: 10s
            """
        )
        let start = try #require(preview.steps.last)
        #expect(start.targets?.most == 1)
        #expect(start.possible.map(\.targets) == [["n1", "n2"]])
        #expect(start.possible.map(\.command) == [.arguments(["service", "app", "start"])])
        let each = try #require(preview.steps.first { $0.state.step == "each" })
        #expect(each.worst == start.worst * 2)
    }

    // A loop's duration is never underestimated. The test uses lists of every kind, at one minute per element, and
    // checks the upper bound.
    @Test(
        arguments: [
            ("[1, 5, 10, 25, 50, 100]", 6), ("all.map(n, n.name)", 5), ("'a,b,c'.split(',')", 3), ("some + some", 4),
            ("steps.look.results.map(r, r.target) + steps.look.results.map(r, r.target)", 4),
            ("steps.look.results.map(r, r.target.name)", 2), ("steps.ask.results", 1), ("[]", 0),
            ("steps.look.results.map(r, r.problem.split(','))", 2), ("steps.ask.results[0].body.split(',')", nil),
            ("steps.look.results[0].open ? [1, 2, 3] : [1]", 3), ("longer", nil), ("down", 2),
        ] as [(String, Int?)]
    )
    func `a loop over any list is bounded by the list's length`(list: String, rounds: Int?) throws {
        let preview = try self.preview(
            """
              - id: look
                probe: { targets: some, tcp: { port: app } }
              - id: ask
                probe: { http: { url: "http://127.0.0.1/" } }
              - id: name
                set: { longer: "[1]", down: "steps.look.results.filter(r, !r.open)" }
              - id: grow
                set: { longer: "longer + [2]" }
              - id: each
                for_each: { as: thing, in: "\(list)" }
                steps: [{ id: rest, pause: 1m }]
            """
        )
        let each = try #require(preview.steps.first { $0.state.step == "each" })
        #expect(each.elements == rounds)
        #expect(each.worst == rounds.map { .minutes(Int64($0)) } ?? PlanPreview.endless)
        #expect((preview.unboundedReason == nil) == (rounds != nil))
    }

    @Test func `a duration known only at run time is unbounded without a deadline`() throws {
        let steps = """
              - id: ask
                probe: { http: { url: "http://127.0.0.1/" } }
              - id: rest
                pause: duration(steps.ask.results[0].body)
            """
        let text = try #require(self.preview(steps).unboundedReason)
        #expect(text.hasPrefix("unbounded: the duration of 'rest' depends on 'duration(steps.ask.results[0].body)'"))
        let bounded = try self.preview("\(steps)\n    deadline: 10m")
        #expect(bounded.unboundedReason == nil && bounded.longest < .minutes(11))
    }

    @Test func `the best case is the shortest successful path`() throws {
        let preview = try self.preview(
            """
              - id: look
                probe: { targets: some, tcp: { port: app } }
              - id: route
                choose:
                  - { when: steps.look.succeeded, next: long }
                  - { otherwise: short }
                  - { if_unknown: short }
              - { id: long, pause: 10m, next: end }
              - { id: short, pause: 4m }
              - id: each
                for_each: { as: node, in: some }
                steps: [{ id: rest, pause: 1m }]
              - id: end
                wait: { targets: some, tcp: { port: app }, until: result.open, every: 30s, consecutive: 3 }
                timeout: 10m
            """
        )
        #expect(preview.shortest == .minutes(7))
    }

    @Test(arguments: [
        "for_each: { as: n, in: all }, steps: STEPS",
        "parallel: { branches: { a: STEPS, b: [{ id: other, pause: 5m }] } }",
    ])
    func `a nested finish shortens the best case`(step: String) throws {
        let inside = "[{ id: rest, pause: 1m }, { id: done, when: 'all[0].serving', finish: { outcome: succeeded } }]"
        let steps = "  - { id: outer, \(step.replacing("STEPS", with: inside)) }\n  - { id: settle, pause: 10m }"
        #expect(try self.preview(steps).shortest == .minutes(1))
    }

    @Test(arguments: [
        "for_each: { as: l, in: '[[1, 2], [1, 2, 3, 4, 5]]' }, steps: [{ id: inner, for_each: { as: k, in: l }, REST }]",
        "for_each: { as: k, in: 'all.map(n, [n.name, n.name]).flatten()' }, REST",
    ])
    func `lists of lists have a bound`(step: String) throws {
        let steps = "  - { id: outer, \(step.replacing("REST", with: "steps: [{ id: rest, pause: 1m }]")) }"
        #expect(try self.preview(steps).longest == .minutes(10))
    }

    @Test func `each step records its region`() throws {
        let text = """
            runbook: test
            title: A test
            severity: warning
            owner: us
            steps:
              - id: act
                run: { local: true, command: ["true"], effect: changes }
                timeout: 10s
            on_failure:
              - id: sorry
                finish: { outcome: failed }

            """
        let binding = try PlanFixture.binding(text)
        let preview = PlanPreview(of: binding)
        #expect(preview.steps.map { binding.plan[$0.region].role } == [.main, .onFailure])
    }

    @Test(arguments: [
        ("when: CONDITION, pause: 1m", 1),
        ("set: { fine: CONDITION }", 1),
        ("wait: { targets: some, tcp: { port: app }, until: CONDITION }, timeout: 1m", 1),
        ("require: CONDITION, run: { targets: some, command: [a], effect: changes }, timeout: 1m", 2),
        (
            "require: CONDITION, run: { targets: some, command: [a], effect: reads }, timeout: 1m, retry: { attempts: 3 }",
            6
        ),
    ])
    func `the worst case includes every probe that a condition may wait for`(step: String, probeRounds: Int) throws {
        func longest(_ condition: String) throws -> Milliseconds {
            try self.preview("  - { id: it, \(step.replacing("CONDITION", with: "'\(condition)'")) }").longest
        }
        #expect(
            try longest("some.all(n, n.serving)") == longest("size(some) > 1") + Inventory.probeTimeout * probeRounds
        )
    }

    @Test(arguments: [
        "steps: [{ id: c, call: { runbook: sub.yaml }, deadline: 1m }]",
        "deadline: 1m\nsteps: [{ id: c, call: { runbook: sub.yaml } }]",
        "steps: [{ id: l, for_each: { as: x, in: '[1, 2]' }, deadline: 1m, steps: [{ id: c, call: { runbook: sub.yaml } }] }]",
    ])
    func `a deadline does not shorten the cleanup of a called runbook`(text: String) throws {
        let sub = "runbook: sub\nsteps: [{ id: p, pause: 5m }]\nfinally: [{ id: q, pause: 1h }]\n"
        let preview = PlanPreview(of: try PlanFixture.binding("runbook: r\n\(text)\n", calling: ["sub.yaml": sub]))
        #expect((.minutes(61) ..< .minutes(62)).contains(preview.longest))
    }

    @Test func `every visit counts for the undo time and for the dominating step`() throws {
        let act = "run: { local: true, command: [act], effect: changes }"
        let text = """
            runbook: r
            on_failure: undo
            steps:
              - { id: once, pause: 10m }
              - id: loop
                for_each: { as: n, in: "[1]" }
                max_visits: 3
                steps: [{ id: act, \(act), timeout: 5m, undo: { \(act), timeout: 1h } }]
              - { id: check, \(act), timeout: 1s, max_visits: 3, if_failed: loop }
            """
        let preview = PlanPreview(of: try PlanFixture.binding(text))
        #expect(preview.longest > .minutes(180) && preview.dominating == "loop")
    }

    @Test func `steps after a skippable finish count`() throws {
        let steps =
            "  - { id: end, when: 'size(all) > 9', finish: { outcome: not_needed } }\n  - { id: rest, pause: 1h }"
        #expect(try self.preview(steps).longest >= .minutes(60))
    }

    @Test func `the worst case includes the pause after every iteration`() throws {
        let elements = (0..<20).map(String.init).joined(separator: ",")
        let loop = "for_each: { as: i, in: '[\(elements)]', serial: 4, pause: 1m }"
        let steps = "  - { id: each, \(loop), steps: [{ id: work, when: i % 5 != 3, pause: 70s }] }"
        // A simulation of this runbook takes that long.
        #expect(try self.preview(steps).longest >= .seconds(700))
    }
}
