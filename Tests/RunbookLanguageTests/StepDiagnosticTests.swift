// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookLanguage
import RunbookSource
import RunbookYAML
import TestSupport
import Testing

/// Tests structural errors in steps and their verbs.
@Suite struct StepDiagnosticTests {
    static let verbs =
        "probe, wait, run, file, request, approve, confirm, notify, ensure, if, choose, parallel, for_each, call, set, pause, finish"

    @Test func `steps are a list of mappings`() {
        expectProblem(
            101,
            "'steps' needs a list of steps, but this is a mapping",
            help: "begin each step with '- ' and a verb, such as '- probe:'",
            in: "runbook: mend\nsteps:\n  ❶look: { probe: { targets: x } }❶\n"
        )
        expectProblem(
            101,
            "a step needs a mapping of keys to values, but this is text",
            help: "begin each step with '- ' and a verb, such as '- probe:'",
            in: "runbook: mend\nsteps:\n  - ❶look❶\n"
        )
    }

    @Test func `diagnostics are capped, with a note that there are more`() throws {
        let step = "  - id: look\n    strange: 1\n    stranger: 2\n    pause: 1s\n"
        let text = "runbook: mend\nsteps:\n" + String(repeating: step, count: 3_000)
        let root = try #require(YAMLDocument.parse(SourceFile(path: "runbook.yaml", text: text)).root)
        let diagnostics = RunbookParser.parse(root).diagnostics
        #expect(diagnostics.count == 2_001)
        #expect(diagnostics.last?.code == Diagnostic.Code(136))
    }

    @Test func `an id must be a valid name`() {
        expectProblem(
            108,
            "'Look' is not a valid step name",
            help: "start with a letter a-z, then use a-z, 0-9 and '_', up to 64 characters",
            in: "runbook: mend\nsteps:\n  - id: ❶Look❶\n    finish: { outcome: succeeded }\n"
        )
    }

    @Test func `an unknown key names the step and gets a suggestion`() {
        expectProblem(
            102,
            "unknown key 'tmeout' in step 'look'",
            help: "did you mean 'timeout'?",
            in: runbook(withStep: "probe: { targets: ensemble, tcp: { port: client } }\n❶tmeout❶: 5s")
        )
    }

    @Test func `text after a comma in a flow mapping gets help on quoting the value`() {
        let source = MarkedSource(
            runbook(withStep: "choose: [{ when: e.all(n, ❶n.up)❶, next: look }, { otherwise: look }]")
        )
        let problem = shapeProblems(in: source).last
        #expect(problem?.message == "unknown key 'n.up)' in a branch of 'choose'")
        #expect(problem?.span == source["❶"])
        #expect(problem?.help == "inside '{ }' a comma starts the next key; quote a value that contains a comma")
    }

    @Test func `a step without a verb is refused`() {
        expectProblem(
            112,
            "step 'look' has no verb",
            help: "give it one of \(Self.verbs)",
            in: "runbook: mend\nsteps:\n  - ❶id: look\n    timeout: 5s❶\n"
        )
    }

    @Test func `an unknown verb is one error, and errors inside it are reported separately`() {
        expectProblem(
            112,
            "step 'look' has no verb: 'prob' is not a verb",
            help: "did you mean 'probe' instead of 'prob'?",
            in:
                "runbook: mend\nsteps:\n  - id: look\n    ❶prob❶: { targets: ensemble, tcp: { port: 1 } }\n    next: look\n"
        )
        let all =
            "runbook: mend\nsteps:\n  - id: look\n    prob: { targets: ensemble, tpc: { prt: 1 } }\n    timout: 5s\n"
        #expect(shapeProblems(in: MarkedSource(all)).map(\.code.number) == [112, 102, 102, 102])
        // The equivalent verb of other tools has different keys.
        let other = "runbook: mend\nsteps:\n  - id: look\n    exit: { code: 1 }\n"
        #expect(shapeProblems(in: MarkedSource(other)).map(\.code.number) == [112])
    }

    @Test func `a step has one verb`() {
        expectProblem(
            113,
            "step 'look' has two verbs: 'pause' and 'finish'",
            help: "split it into two steps",
            note: "the first is here",
            in: runbook(withStep: "❷pause❷: 5s\n❶finish❶: { outcome: succeeded }")
        )
    }

    @Test func `a join says how many branches must succeed`() {
        for word in ["most", "0", "-1"] {
            expectProblem(
                122,
                "'\(word)' is not a valid value for 'join'",
                help: "write 'join: all', 'join: any' or a number such as 'join: 2'",
                in: runbook(withStep: "parallel: { join: ❶\(word)❶, branches: { a: [{ id: b, pause: 1s }] } }")
            )
        }
    }

    @Test func `branches have names and steps`() {
        expectProblem(
            103,
            "'parallel' needs 'branches'",
            help: "name the branches, each with a list of steps: 'branches: { north: [...], south: [...] }'",
            in: runbook(withStep: "parallel: ❶{ join: all }❶")
        )
        expectProblem(
            111,
            "branch 'a' has no steps",
            help: "add a step that begins with a verb, such as '- probe:'",
            in: runbook(withStep: "parallel: { branches: { a: ❶[]❶ } }")
        )
    }

    @Test func `a call names a runbook`() {
        expectProblem(
            103,
            "'call' needs 'runbook'",
            help: "give its name or file: 'runbook: restart_brokers' or 'runbook: ./restart_brokers.yaml'",
            in: runbook(withStep: "call: ❶{ with: { a: 1 } }❶")
        )
    }

    @Test func `an undo must be an action`() {
        expectProblem(
            112,
            "the undo of 'look' has no verb",
            help: "give it one of run, request, call",
            in: runbook(withStep: "run: { targets: a, command: [b], effect: changes }\nundo: ❶{ timeout: 5s }❶")
        )
    }

    @Test func `a DNS probe has one of two record types`() {
        expectProblem(
            104,
            "'MX' is not a valid value for 'type'",
            help: "use one of A, AAAA",
            in: runbook(withStep: "probe: { dns: { name: a.example, type: ❶MX❶ } }")
        )
    }

    // MARK: Run

    @Test func `a run step needs something to run`() {
        expectProblem(
            115,
            "'run' has no command",
            help: "give it 'service:' with 'do:', or 'command: [word, word]', or 'script: |'",
            in: runbook(withStep: "run: ❶{ targets: ensemble, effect: changes }❶")
        )
        expectProblem(
            115,
            "'run' has no command",
            help: "give it 'service:' with 'do:', or 'command: [word, word]', or 'script: |'",
            in: runbook(withStep: "run: ❶{ targets: ensemble, command: [], effect: changes }❶")
        )
    }

    @Test func `a misspelled service is one error`() {
        expectProblem(
            102,
            "unknown key 'servce' in 'run'",
            help: "did you mean 'service'?",
            in: runbook(withStep: "run: { targets: ensemble, ❶servce❶: kafka, do: start }")
        )
    }

    @Test func `a service and its operation are required together`() {
        expectProblem(
            103,
            "'run' needs 'do'",
            help: "write do: start, stop, restart or status",
            in: runbook(withStep: "run: ❶{ targets: ensemble, service: kafka }❶")
        )
        expectProblem(
            103,
            "'run' needs 'service'",
            help: "name the service to stop",
            in: runbook(withStep: "run: ❶{ targets: ensemble, do: stop }❶")
        )
    }

    @Test func `a run step has only one thing to run`() {
        expectProblem(
            116,
            "'run' has more than one command",
            help: "split it into two steps",
            note: "the first is here",
            in: runbook(
                withStep: "run: { targets: e, ❷service❷: kafka, do: stop, ❶command❶: [true], effect: reads }"
            )
        )
    }

    @Test func `a command is a list of arguments`() {
        expectProblem(
            101,
            "'command' needs a list of words, but this is text",
            help: "write [systemctl, restart, kafka]; each element is passed unchanged, without a shell",
            in: runbook(withStep: "run: { targets: e, command: ❶systemctl stop kafka❶, effect: stops }")
        )
    }

    @Test func `effect and repeat accept only known values`() {
        expectProblem(
            104,
            "'harmless' is not a valid value for 'effect'",
            help: "use one of reads, starts, stops, restarts, wipes, moves_data, promotes, fences, changes",
            in: runbook(withStep: "run: { targets: e, command: [ls], effect: ❶harmless❶ }")
        )
        expectProblem(
            104,
            "'gaurded' is not a valid value for 'repeat'",
            help: "did you mean 'guarded'?",
            in: runbook(withStep: "run: { targets: e, command: [ls], effect: reads, repeat: ❶gaurded❶ }")
        )
    }

    @Test(arguments: [("size", "0", "1"), ("size", "0%", "1"), ("size", "101%", "1"), ("max_failures", "-1", "1")])
    func `a target count is a number or a percentage`(key: String, text: String, example: String) {
        expectProblem(
            107,
            "'\(text)' is not a valid number of targets",
            help: "write '\(key): \(example)' or '\(key): 25%'",
            in: runbook(withStep: "run: { targets: e, service: kafka, do: stop, batch: { \(key): ❶\(text)❶ } }")
        )
    }

    @Test(arguments: ["0", "3..1", "1...3", "some", "1.."])
    func `an expected number of targets is a number or a range`(text: String) {
        expectProblem(
            109,
            "'\(text)' is not a valid number or range of targets",
            help: "write 3 or 1..3",
            in: runbook(withStep: "run: { targets: e, expect_targets: ❶\(text)❶, service: kafka, do: stop }")
        )
    }

    // MARK: Probes

    @Test func `a probe needs a kind`() {
        expectProblem(
            117,
            "'probe' has no probe",
            help: "give it one of \(ProbeDescriptor.all.map(\.name).joined(separator: ", "))",
            in: runbook(withStep: "probe: ❶{ targets: ensemble }❶")
        )
        expectProblem(
            102,
            "unknown key 'zokeeper' in 'probe'",
            help: "did you mean 'zookeeper'?",
            in: runbook(withStep: "probe: { targets: ensemble, ❶zokeeper❶: { ask: [srvr] } }")
        )
    }

    @Test func `a probe has only one kind`() {
        expectProblem(
            121,
            "'probe' has two probes",
            help: "split it into two steps",
            note: "the first is here",
            in: runbook(withStep: "probe: { targets: e, ❷zookeeper❷: { ask: [srvr] }, ❶tcp❶: { port: client } }")
        )
    }

    @Test func `a verification needs a probe and an expectation`() {
        expectProblem(
            117,
            "'verify' has no probe",
            help: "give it one of \(ProbeDescriptor.all.map(\.name).joined(separator: ", "))",
            in: runbook(
                withStep: "run: { targets: e, service: kafka, do: stop }\nverify: ❶{ expect: result.open }❶"
            )
        )
        expectProblem(
            103,
            "'verify' needs 'expect'",
            help: "add the condition that the probe must meet: expect: \"result.open\"",
            in: runbook(
                withStep: "run: { targets: e, service: kafka, do: stop }\nverify: ❶{ tcp: { port: broker } }❶"
            )
        )
    }

    @Test func `a wait needs a condition`() {
        expectProblem(
            103,
            "'wait' needs 'until'",
            help: "add the condition to wait for: until: \"result.serving\"",
            in: runbook(withStep: "wait: ❶{ targets: ensemble, tcp: { port: client } }❶\ntimeout: 5s")
        )
    }

    // MARK: Other verbs

    @Test func `a pause needs a unit`() {
        expectProblem(105, "'30' has no unit", help: "write 30s, 30m or 30h", in: runbook(withStep: "pause: ❶30❶"))
        expectProblem(
            105,
            "'5x' is not a valid duration",
            help: "write 500ms, 30s, 5m, 2h, 1d or 1m30s",
            in: runbook(withStep: "pause: ❶5x❶")
        )
    }

    @Test func `numbers are range-checked`() {
        expectProblem(
            106,
            "'max_visits' cannot be 0",
            help: "use a value from 1 to 1000",
            in: runbook(withStep: "pause: 5s\nmax_visits: ❶0❶")
        )
        expectProblem(
            106,
            "'max_visits' cannot be 0",
            help: "use a value from 1 to 1000",
            in: runbook(withStep: "pause: 5s\nmax_visits: ❶'0'❶")
        )
        expectProblem(
            101,
            "'max_visits' needs a whole number, but this is text",
            help: "write it in digits, without a leading 0",
            in: runbook(withStep: "pause: 5s\nmax_visits: ❶often❶")
        )
    }

    @Test func `choose is a list of branches`() {
        expectProblem(
            101,
            "'choose' needs a list of branches, but this is a mapping",
            help: "write a list of '- when: …' with 'next:', and '- otherwise: STEP'",
            in: runbook(withStep: "choose:\n  ❶otherwise: look❶")
        )
        expectProblem(
            103,
            "a branch of 'choose' needs 'next'",
            help: "add the step that this branch goes to",
            in: runbook(withStep: "choose:\n  - ❶when: 1 > 0❶\n  - otherwise: look")
        )
        expectProblem(
            102,
            "unknown key 'othrwise' in a branch of 'choose'",
            help: "did you mean 'otherwise'?",
            in: runbook(withStep: "choose:\n  - { when: 1 > 0, next: look }\n  - ❶othrwise❶: look")
        )
    }

    @Test(arguments: ["otherwise", "if_unknown"])
    func `choose has each fallback branch at most once`(key: String) {
        expectProblem(
            120,
            "'choose' has '\(key)' twice",
            help: "remove one of them",
            note: "the first is here",
            in: runbook(withStep: "choose:\n  - \(key): ❷look❷\n  - ❶\(key)❶: other")
        )
    }

    @Test func `a loop has a name for its element, a list and steps`() {
        expectProblem(
            103,
            "'for_each' needs 'as'",
            help: "name the loop variable: as: node",
            in: runbook(withStep: "for_each: ❶{ in: ensemble }❶\nsteps:\n  - { id: rest, pause: 5s }")
        )
        expectProblem(
            103,
            "step 'look' needs 'steps'",
            help: "list the steps for each element, next to 'for_each:'",
            in: "runbook: mend\nsteps:\n  - ❶id: look\n    for_each: { as: node, in: ensemble }❶\n"
        )
        expectProblem(
            111,
            "the loop has no steps",
            help: "add a step that begins with a verb, such as '- probe:'",
            in: runbook(withStep: "for_each: { as: node, in: ensemble }\nsteps: ❶[]❶")
        )
    }

    @Test func `a retry needs a number of attempts`() {
        expectProblem(
            103,
            "'retry' needs 'attempts'",
            help: "limit the attempts with 'attempts: 3', or the time with 'within: 10m'",
            in: runbook(withStep: "run: { targets: e, service: kafka, do: stop }\nretry: ❶{ initial: 5s }❶")
        )
    }

    @Test func `a notice has channels and a message`() {
        expectProblem(
            103,
            "'notify' needs 'message'",
            help: "add the text of the notification",
            in: runbook(withStep: "notify: ❶{ channels: [oncall] }❶")
        )
        expectProblem(
            101,
            "'message' needs text, but this is a mapping",
            help: "write text directly after the key, without nested keys",
            in: runbook(withStep: "notify: { channels: [oncall], message: ❶{ run: 1 }❶ }")
        )
    }

    // MARK: Expressions

    @Test func `a list in place of an expression gets help on quoting it`() {
        expectProblem(
            101,
            "'targets' needs an expression, but this is a list",
            help: "in YAML, quote an expression that begins with a bracket, a brace or '!'",
            in: runbook(withStep: "probe: { targets: ❶[node]❶, tcp: { port: client } }")
        )
    }

    // An error's location is correct wherever YAML allows an expression. The test puts the same typo in each scalar
    // style.
    @Test(
        arguments: [
            "when: 1 > ❶)❶", "when: '1 > ❶)❶'", "when: \"1 > ❶)❶\"", "when: >-\n  1 >\n  2 || 1 > ❶)❶",
            "when: |\n  1 > 2 ||\n\n  1 > ❶)❶", "when: >\n    0 < 1\n\n    && 1 > ❶)❶\n",
        ]
    )
    func `a syntax error in an expression points inside it`(lines: String) throws {
        let source = MarkedSource(runbook(withStep: "pause: 5s\n\(lines)"))
        let problems = shapeProblems(in: source)
        #expect(problems.map(\.code) == [Diagnostic.Code(301)])
        #expect(problems.first?.span == source["❶"], "\(problems.map { source.render($0) })")
    }

    @Test func `a syntax error inside a message points at its line`() {
        let source = MarkedSource(
            runbook(
                withStep: """
                    notify:
                      channels: [oncall]
                      message: |
                        It took ${{ run.elapsed }}
                        and ${{ run.❶}❶}.
                    """
            )
        )
        let problems = shapeProblems(in: source)
        #expect(problems.count == 1)
        #expect(problems.first.map { $0.span.start.line == source["❶"].start.line } == true)
    }
}
