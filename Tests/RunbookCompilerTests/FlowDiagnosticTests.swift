// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import TestSupport
import Testing

/// Tests errors in names and control flow.
@Suite struct FlowDiagnosticTests {
    // MARK: Names

    @Test func `a misspelled step gets a suggestion and no follow-up errors`() {
        expectProblem(
            201,
            "there is no step 'drian'",
            help: "did you mean 'drain'?",
            in: runbook(
                """
                  - id: look
                    pause: 5s
                    next: ❶drian❶
                  - id: skipped_over
                    pause: 5s
                    if_failed: look
                    max_visits: 2
                    next: done
                  - id: drain
                    pause: 5s
                    next: skipped_over
                """
            )
        )
    }

    @Test func `an unknown step without a close match lists the available steps`() {
        expectProblem(
            201,
            "there is no step 'zigzag'",
            help: "available steps: done, look",
            in: runbook("  - id: look\n    pause: 5s\n    next: ❶zigzag❶")
        )
    }

    @Test func `step names in routes, branches and properties are checked too`() {
        let source = MarkedSource(
            runbook(
                """
                  - id: look
                    pause: 5s
                    if_failed: ❷lost❷
                  - id: route
                    choose:
                      - { when: 1 > 0, next: ❸lost❸ }
                      - otherwise: ❹lost❹
                      - if_unknown: ❺lost❺
                """,
                head: "properties: [{ before: { first: [❶lost❶, look], then: [done, route] } }]"
            )
        )
        // One wrong name causes one diagnostic with all its locations.
        let found = compile(source).diagnostics
        #expect(found.map(\.code.number) == [201], "\(found)")
        #expect(found.first?.span == source["❶"])
        #expect(found.first?.notes.map(\.span) == ["❷", "❸", "❹", "❺"].map { source[$0] }, "\(found)")
    }

    @Test func `a jump does not leave its list`() {
        let loop = """
              - id: each
                for_each: { as: node, in: ensemble }
                steps:
                  - id: inner
                    pause: 5s
                    next: ❶done❶
            """
        expectProblem(
            202,
            "step 'done' is not in this loop",
            help: "a step can only jump to a step in the same list",
            in: runbook(loop)
        )
        expectProblem(
            202,
            "step 'tell' is not in the main steps",
            help: "a step can only jump to a step in the same list",
            in: runbook("  - id: look\n    pause: 5s\n    if_failed: ❶tell❶")
                + "on_failure:\n  - id: tell\n    notify: { channels: [oncall], message: hm }\n"
        )
        expectProblem(
            202,
            "step 'done' is not in 'on_failure'",
            help: "a step can only jump to a step in the same list",
            in: runbook("") + "on_failure:\n  - id: tell\n    pause: 5s\n    next: ❶done❶\n"
        )
        expectProblem(
            202,
            "step 'done' is not in 'finally'",
            help: "a step can only jump to a step in the same list",
            in: runbook("") + "finally:\n  - id: tell\n    pause: 5s\n    next: ❶done❶\n"
        )
    }

    @Test func `a step is defined once in the whole file`() {
        expectProblem(
            207,
            "step 'look' is defined twice",
            help: "rename one of them; 'next' and 'undo' refer to steps by id",
            note: "first defined here",
            in: runbook("  - id: ❷look❷\n    pause: 5s") + "finally:\n  - id: ❶look❶\n    pause: 5s\n"
        )
    }

    @Test func `a step id repeated in two loops is one error, even if it is referenced`() {
        expectProblems(
            [207],
            in: runbook(
                """
                  - id: one
                    for_each: { as: node, in: ensemble }
                    steps:
                      - id: start
                        probe: { targets: "[node]", tcp: { port: client } }
                  - id: two
                    for_each: { as: node, in: ensemble }
                    steps:
                      - id: ❶start❶
                        probe: { targets: "[node]", tcp: { port: client } }
                      - id: rest
                        when: steps.start.succeeded
                        pause: 5s
                """
            )
        )
    }

    @Test(arguments: ["steps", "run", "cluster", "parameters", "result", "results", "target", "settings"])
    func `a reserved name cannot be used`(name: String) {
        expectProblem(
            205,
            "'\(name)' is a reserved name",
            help: "choose another name",
            in: runbook("  - id: keep\n    set: { ❶\(name)❶: 1 + 1 }")
        )
    }

    @Test func `a selection's name cannot be reserved, or shadowed by a variable or a loop`() {
        expectProblem(
            205,
            "'steps' is a reserved name",
            help: "choose another name",
            in:
                "runbook: mend\ntargets:\n  ❶steps❶: { role: x }\nsteps: [{ id: done, finish: { outcome: succeeded } }]\n"
        )
        expectProblem(
            206,
            "'ensemble' would hide the selection of that name",
            help: "choose another name",
            note: "the selection is here",
            in:
                "runbook: mend\ntargets:\n  ❷ensemble❷: { role: x }\nsteps:\n  - id: keep\n    set: { ❶ensemble❶: 1 + 1 }\n"
        )
    }

    @Test func `a property must name an existing selection`() {
        expectProblem(
            208,
            "there is no selection 'ensembel'",
            help: "did you mean 'ensemble'?",
            in: runbook("", head: "properties: [{ at_most: { down_by_us: 1, of: ❶ensembel❶ } }]")
        )
    }

    @Test(arguments: ["{}", "{ nodes: [] }"])
    func `a selection needs a criterion`(body: String) {
        expectProblem(
            209,
            "selection 'all' has no criteria",
            help: "give it a 'role', a 'datacenter', 'labels' or 'nodes'",
            in: "runbook: mend\ntargets:\n  ❶all❶: \(body)\nsteps: [{ id: done, finish: { outcome: succeeded } }]\n"
        )
    }

    @Test(arguments: ["❶parameters.host❶", "[a, ❶parameters.host❶]"])
    func `a parameter in a node list must be interpolated`(nodes: String) {
        expectProblem(
            248,
            "'parameters.host' is read as a node name, not as a parameter",
            help: "write nodes: [\"${{ parameters.host }}\"]",
            in: """
                runbook: mend
                parameters: { host: { type: string } }
                targets:
                  stuck: { nodes: \(nodes) }
                steps: [{ id: look, probe: { targets: stuck, tcp: { port: '1' } } }]

                """
        )
    }

    @Test func `a selection with a misspelled key is one error`() {
        expectProblems(
            [102],
            in:
                "runbook: mend\ntargets:\n  all: { ❶rol❶: x }\nsteps: [{ id: look, probe: { targets: all, tcp: { port: '1' } } }]\n"
        )
    }

    // MARK: Reachability

    @Test func `only the first of a chain of unreachable steps is reported`() {
        expectProblem(
            203,
            "step 'lost' can never be reached",
            help: "point a 'next' or a route to it, or remove it",
            in: runbook(
                """
                  - id: look
                    pause: 5s
                    next: done
                  - id: ❶lost❶
                    pause: 5s
                  - id: lost_too
                    pause: 5s
                """
            )
        )
    }

    // One typo causes one diagnostic. The intended target of a broken jump is not also reported as unreachable.
    @Test func `a jump to an unknown step suppresses the reachability check`() {
        let text = runbook(
            """
              - id: route
                choose:
                  - { when: size(ensemble) > 3, next: ❶zigzag❶ }
                  - otherwise: done
                  - if_unknown: done
              - id: rest
                pause: 5s
                next: done
              - id: island
                pause: 5s
            """
        )
        expectProblems([201], in: text)
        // A broken jump in another list of steps has no such effect.
        let loop = """
              - id: each
                for_each: { as: node, in: ensemble }
                steps:
                  - { id: inner, pause: 5s, next: ❶zigzag❶ }
                next: done
              - id: ❷island❷
                pause: 5s
            """
        expectProblems([201, 203], in: runbook(loop))
    }

    @Test func `a variable that swallowed the list is reported once, not at each use`() {
        let text = runbook(
            """
              - id: each
                for_each:
                  ❶as: node❶
                    ensemble.filter(n, n.serving)
                steps:
                  - { id: inner, probe: { targets: "[node]", tcp: { port: client } } }
            """
        )
        let found = compile(MarkedSource(text)).diagnostics
        #expect(found.map(\.code.number) == [103, 108], "\(found)")
    }

    @Test func `a skippable finish falls through`() throws {
        _ = try plan(
            of: runbook(
                """
                  - id: early
                    when: size(ensemble) > 3
                    finish: { outcome: not_needed }
                  - id: act
                    pause: 5s
                """
            )
        )
    }

    @Test func `a skippable choice falls through`() throws {
        _ = try plan(
            of: runbook(
                """
                  - id: early
                    when: size(ensemble) > 3
                    choose: [{ when: 1 > 0, next: done }, { otherwise: done }]
                  - id: act
                    pause: 5s
                """
            )
        )
    }

    // An error in a step's action never makes the following steps appear unreachable.
    @Test(
        arguments: [
            "pause: ❶soon❶", "choose: [{ when: ❶1❶, next: done }, { otherwise: act }]",
            "wait: { targets: ❶nobody❶, tcp: { port: '1' }, until: result.open }\n    timeout: 5s",
            "choose: [{ ❶wen❶: 1 > 0, next: act }, { otherwise: done }]",
            "run: { targets: ensemble, service: kafka, do: ❶strat❶ }", "set: { value: ❶nothing❶ }",
        ]
    )
    func `an invalid step still falls through`(verb: String) {
        let source = MarkedSource(runbook("  - id: look\n    \(verb)\n  - id: act\n    pause: 5s"))
        let found = compile(source).diagnostics
        #expect(found.map(\.span.start) == [source["❶"].start], "\(found.map { source.render($0) })")
    }

    @Test func `an invalid parameter, selection or variable is not reported again at its uses`() {
        expectProblems(
            [104, 101, 303],
            in: """
                runbook: mend
                parameters:
                  speed: { type: ❶sped❶, default: 3 }
                targets:
                  ensemble: ❷zookeeper❷
                steps:
                  - id: keep
                    set: { value: ❸nothing❸ }
                  - id: look
                    when: value > parameters.speed
                    probe: { targets: ensemble, tcp: { port: client } }

                """
        )
    }

    // MARK: Loops

    @Test func `a jump back needs a bound`() {
        expectProblem(
            204,
            "'check' jumps back to 'look' without a limit",
            help: "give 'look' a 'max_visits: 3'",
            note: "the loop begins here",
            in: runbook(
                """
                  - id: ❷look❷
                    pause: 5s
                  - id: check
                    choose: [{ when: 1 > 0, next: ❶look❶ }, { otherwise: done }]
                """
            )
        )
    }

    @Test func `a step that leads to itself is a loop`() {
        expectProblem(
            204,
            "'look' jumps back to 'look' without a limit",
            help: "give 'look' a 'max_visits: 3'",
            note: "the loop begins here",
            in: runbook("  - id: ❷look❷\n    pause: 5s\n    if_failed: ❶look❶")
        )
    }

    @Test func `two backward jumps from one step are both checked`() {
        expectProblems(
            [204],
            in: runbook(
                """
                  - id: bounded
                    max_visits: 2
                    pause: 5s
                  - id: unbounded
                    pause: 5s
                  - id: check
                    choose: [{ when: 1 > 0, next: bounded }, { when: 2 > 1, next: ❶unbounded❶ }, { otherwise: done }]
                """
            )
        )
    }

    @Test func `one bound on a cycle is enough, and the other steps may be visited as often`() throws {
        let plan = try plan(
            of: runbook(
                """
                  - id: look
                    pause: 5s
                    max_visits: 3
                  - id: check
                    choose: [{ when: 1 > 0, next: look }, { otherwise: done }]
                """
            )
        )
        #expect(plan[Plan.main].states.map(\.maxVisits) == [3, 4, 1])
    }

    @Test func `the bound may stand on any step of the cycle`() throws {
        let plan = try plan(
            of: runbook(
                """
                  - id: look
                    pause: 5s
                  - id: check
                    max_visits: 5
                    choose: [{ when: 1 > 0, next: look }, { otherwise: done }]
                """
            )
        )
        #expect(plan[Plan.main].states.map(\.maxVisits) == [6, 5, 1])
    }

    // MARK: Rules

    @Test(arguments: ["wipes", "moves_data", "promotes"])
    func `an action that can lose data without an approval is a warning`(effect: String) {
        expectProblem(
            401,
            "step 'wipe' can lose data and can be reached without an approval",
            help: "put an 'approve' step before it",
            severity: .warning,
            in: runbook("  - id: ❶wipe❶\n    run: { targets: brokers, command: [wipe], effect: \(effect) }")
        )
    }

    static let wipe = "  - id: ❶wipe❶\n    run: { targets: brokers, command: [wipe], effect: wipes }"
    /// A backup step, which avoids an unrelated warning.
    static let copy =
        "  - id: backup\n    run: { targets: brokers, script: tar -cf b . && sha256sum b, effect: changes }\n"
    static let gate = "approve: { message: May I?, from: [role:sre], timeout: 5m, on_timeout: refused }"

    @Test func `a data-losing action after a gate gives no warning`() throws {
        _ = try plan(
            of: runbook("  - id: gate\n    \(Self.gate)\n    if_refused: done\n\(Self.copy)\(Self.wipe)")
        )
    }

    @Test func `a gate that may be skipped, or whose denial leads to the action, protects nothing`() {
        let skippable = "  - id: gate\n    when: size(ensemble) > 3\n    \(Self.gate)\n"
        expectProblems([401], in: runbook(skippable + Self.wipe))
        let futile = "  - id: gate\n    \(Self.gate)\n    if_refused: wipe\n"
        expectProblems([401], in: runbook(futile + Self.wipe))
    }

    @Test func `actions in loops, on_failure and finally are checked too`() {
        let loop = """
              - id: each
                for_each: { as: node, in: brokers }
                steps:
                  - id: ❶wipe❶
                    run: { targets: "[node]", command: [wipe], effect: wipes }
                  - id: gate
                    \(Self.gate)
            """
        expectProblems([401], in: runbook(loop))
        expectProblems([401], in: runbook("") + "on_failure:\n\(Self.wipe)\n")
        expectProblems([401], in: runbook("") + "finally:\n\(Self.wipe)\n")
    }
}
