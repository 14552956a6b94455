// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookLanguage
import RunbookSource
import TestSupport
import Testing

// One typo causes one diagnostic, whose help suggests the intended text. Each case inserts one mistake into a valid
// runbook.
@Suite struct SingleDiagnosticTests {
    struct Mistake: Sendable, CustomTestStringConvertible {
        let code: UInt16
        let good: String
        let bad: String
        let help: String

        var testDescription: String { self.bad }

        init(_ code: UInt16, _ good: String, _ bad: String, _ help: String) {
            (self.code, self.good, self.bad, self.help) = (code, good, bad, help)
        }
    }

    private static let sound = """
        runbook: rolling
        owner: kafka
        locks: [cluster]
        parameters:
          patience: { type: duration, default: 2m }
          mode: { type: enum, values: [fast, slow], default: slow }
        targets:
          brokers: { role: kafka_broker }
          ensemble: { role: zookeeper }
        steps:
          - id: look
            probe: { targets: brokers, tcp: { port: broker } }
            timeout: 5s
          - id: route
            choose:
              - when: steps.look.results.all(r, r.open)
                next: done
              - otherwise: roll
              - if_unknown: hand_over
          - id: roll
            for_each: { as: b, in: "steps.look.results.filter(r, !r.open).map(r, r.target)", serial: 1 }
            steps:
              - id: start
                run: { targets: "[b]", service: kafka, do: start }
                timeout: 5m
                require: size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
            if_failed: hand_over
          - id: rest
            pause: parameters.patience
          - id: tell
            notify: { channels: [oncall], message: "Took ${{ run.elapsed }}, ${{ parameters.mode }}" }
          - id: done
            finish: { outcome: succeeded }
          - id: hand_over
            notify: { channels: [oncall], severity: critical, message: "Stopped: ${{ run.reason }}" }

        """

    private static let condition = "steps.look.results.all(r, r.open)"
    private static let list = "\"steps.look.results.filter(r, !r.open).map(r, r.target)\""

    /// Mistakes that used to cause several diagnostics, or no helpful one.
    static let mistakes = [
        Mistake(
            25,
            list,
            "❶steps.look.results.filter(r, !r.open).map(r, r.target)❶",
            "put the whole value in quotes; inside '{ }' and '[ ]' a comma ends a value"
        ),
        Mistake(
            25,
            list,
            "❶brokers.filter(n, n.serving)❶",
            "put the whole value in quotes; inside '{ }' and '[ ]' a comma ends a value"
        ),
        Mistake(
            301,
            "\"Took ${{ run.elapsed }}, ${{ parameters.mode }}\"",
            "\"${{ parameters.mode.split('❶\\n❶')[0] }}\"",
            "write \\\\n, or put the whole value in single quotes"
        ),
        Mistake(26, "targets: brokers,", "❶targets:brokers❶,", "write 'targets: …'"),
        Mistake(102, "serial: 1", "❶parallel❶: 1", "did you mean 'serial'?"),
        Mistake(
            102,
            "    timeout: 5m\n",
            "    timeout: 5m\n        ❶retries❶: 3\n",
            "did you mean 'retry'? write retry: { attempts: 3 }"
        ),
        Mistake(102, "locks: [cluster]", "❶lock❶: cluster", "did you mean 'locks'? write locks: [cluster]"),
        Mistake(
            102,
            "role: zookeeper",
            "❶roles❶: [zookeeper]",
            "did you mean 'role'? write zookeeper without the list"
        ),
        Mistake(
            117,
            "tcp: { port: broker } }\n    timeout",
            "❶port❶: broker }\n    timeout",
            "write tcp: { port: broker }"
        ),
        Mistake(301, condition, "steps.look.results.all(r ❶=❶> r.open)", "write '>=', or 'x, …' for a variable"),
        Mistake(308, "${{ run.elapsed }}", "❶${{❶ run.elapsed }", "end the expression with '}}'"),
        Mistake(307, condition, "❶parameters❶['mode'] == 'slow'", "write parameters.mode"),
        Mistake(120, "otherwise: roll", "otherwise: ❶{ next: roll }❶", "write '- otherwise: roll'"),
        Mistake(102, "owner: kafka", "❶owner2❶: kafka", "did you mean 'owner'?"),
        Mistake(305, condition, "❶count❶(steps.look.results) > 0", "did you mean 'size'?"),
        Mistake(105, "timeout: 5s", "timeout: ❶-5s❶", "write 500ms, 30s, 5m, 2h, 1d or 1m30s"),
        Mistake(303, "pause: parameters.patience", "pause: ❶patience❶", "did you mean 'parameters.patience'?"),
        Mistake(303, condition, "❶params❶.mode == 'slow'", "did you mean 'parameters'?"),
        Mistake(303, condition, "❶look❶.results.all(r, r.open)", "did you mean 'steps.look'?"),
        Mistake(303, condition, "steps.look.results.all(r, ❶latency❶ > duration('1s'))", "did you mean 'r.latency'?"),
        Mistake(301, condition, "❶not❶ steps.look.succeeded", "did you mean '!'?"),
        Mistake(303, condition, "steps.look.succeeded == ❶True❶", "did you mean 'true'?"),
        Mistake(102, "    if_failed: hand_over", "    ❶on_failure❶: hand_over", "did you mean 'if_failed'?"),
        Mistake(102, "    if_failed: hand_over", "    ❶catch❶: hand_over", "did you mean 'if_failed'?"),
        Mistake(101, "timeout: 5s", "timeout: ❶[5]❶", "write it with its unit, such as 'timeout: 30s'"),
        Mistake(101, "next: done", "next: ❶[done]❶", "write done without the list"),
        Mistake(
            25,
            list,
            "❶steps.look.results.filter(r, !r.open).slice(0, 1)❶",
            "put the whole value in quotes; inside '{ }' and '[ ]' a comma ends a value"
        ),
        Mistake(
            12,
            condition,
            "❶!steps.look.succeeded❶",
            "an unquoted '!' starts a tag; put the value in quotes if it is an expression"
        ),
        Mistake(307, condition, "\"❶!brokers[0] in brokers❶\"", "write !(brokers[0] in brokers)"),
        Mistake(
            307,
            condition,
            "steps.look.results.all(r, ❶r.open == 'yes'❶)",
            "compare it with true or false, or write it alone"
        ),
        Mistake(
            303,
            "pause: parameters.patience",
            "set: { x: '❶fast❶' }",
            "a string needs its own quotes inside the YAML quotes: \"'fast'\""
        ),
        Mistake(
            306,
            "pause: parameters.patience",
            "pause: duration(❶'banana'❶)",
            "write 500ms, 30s, 5m or 2h30m, at most 292 years"
        ),
        Mistake(
            124,
            "pause: parameters.patience",
            "pause: ❶duration('-5s')❶",
            "write a time limit, such as 'pause: 5m'"
        ),
        Mistake(
            307,
            condition,
            "❶size(steps.look.results)❶",
            "compare it, such as size(steps.look.results) > 0"
        ),
        Mistake(
            101,
            "pause: parameters.patience",
            "wait: ❶5s❶",
            "'wait' repeats a probe until a condition is true; write 'pause: 5s' for a fixed delay"
        ),
        Mistake(
            103,
            "targets: brokers, tcp: { port: broker }",
            "expect_targets: ❶3❶, tcp: { port: broker }",
            "'expect_targets' counts the nodes in 'targets'; write both, or neither"
        ),
        Mistake(
            234,
            "pause: parameters.patience",
            "pause: 5s\n    timeout: ❶true❶",
            "use 'deadline' to limit the whole step"
        ),
        Mistake(
            307,
            condition,
            "❶steps.look.results.filter(r, r.open) > 0❶",
            "write size(…) to count its elements"
        ),
        Mistake(
            307,
            "targets: \"[b]\"",
            "targets: \"❶[steps.look.results[0]]❶\"",
            "write [steps.look.results[0].target]"
        ),
    ]

    @Test(arguments: mistakes)
    func `one error gives one diagnostic with its fix`(mistake: Mistake) throws {
        #expect(Self.sound.contains(mistake.good))
        let source = MarkedSource(Self.sound.replacing(mistake.good, with: mistake.bad, maxReplacements: 1))
        let found = compile(source).diagnostics
        let text = found.map { source.render($0) }.joined(separator: "\n")
        #expect(found.map(\.code.number) == [mistake.code], "\(text)")
        #expect(found.first?.span == source["❶"], "\(text)")
        #expect(found.first?.help == mistake.help, "\(text)")
    }

    @Test func `the runbook is valid without the planted errors`() throws {
        _ = try plan(of: Self.sound)
    }

    @Test func `a secret used in an expression gets help on how to send it`() {
        let request =
            "{ method: GET, url: \"http://a/b\", effect: reads, headers: { Authorization: \"Basic ${{ base64.encode(bytes('u:' + ❶parameters.token❶)) }}\" } }"
        expectProblem(
            255,
            "the secret 'token' cannot be used in a larger expression, because it is inserted only when the command is sent",
            help:
                "write only '${{ parameters.token }}', and store the secret in its final form, such as 'user:password' in base64",
            in: runbook("  - id: ask\n    request: \(request)", head: "parameters: { token: { type: secret } }")
        )
        expectProblems(
            [307],
            in: runbook(
                "  - id: rest\n    pause: 1s\n    title: x\n    when: ❶parameters❶['token'] == 'a'",
                head: "parameters: { token: { type: secret } }"
            )
        )
    }

    @Test(arguments: [
        (101, "steps:\n  - id: a\n    run:\n    local: true\n    command: [x]\n    effect: reads"),
        (104, "steps: [{ id: a, request: { url: 'http://a', method: POST, effect: change } }]"),
        (
            104,
            "steps: [{ id: a, request: { url: 'http://a', effect: changes, repeat: save }, retry: { attempts: 2 } }]"
        ),
        (101, "steps: [{ id: a, pause: 1s, max_visits: many, next: a }]"),
        (101, "steps: [{ id: a, run: { local: true, command: [x], effect: reads, become: true } }]"),
        (108, "steps: [{ id: a-b, pause: 1s }, { id: c, when: steps.a-b.succeeded, pause: 1s }]"),
        (102, "params: { a: { type: bool } }\nsteps: [{ id: a, when: parameters.a, pause: 1s }]"),
        (108, "steps: [{ id: finally, call: { runbook: other } }]"),
        (16, "steps:\n  - &x { id: a, pause: 1s }\n  - { <<: *x, id: b }"),
    ])
    func `a value that failed to parse is not reported as missing elsewhere`(code: UInt16, text: String) {
        let errors = CheckedRunbook(
            path: "r.yaml",
            text: "runbook: r\n\(text)\n",
            loader: RunbookLoader { SourceFile(path: $0, text: "runbook: other\nsteps: [{ id: a, pause: 1s }]\n") }
        ).diagnostics
        #expect(errors.filter { $0.severity == .error }.map(\.code.number) == [code])
    }

    @Test(arguments: [("5 minutes", "5m"), ("10 secs", "10s"), ("2hr", "2h"), ("5 mss", nil), ("soon", nil)])
    func `a spelled-out duration gets its short form as the fix`(written: String, meant: String?) {
        let checked = CheckedRunbook(
            path: "r.yaml",
            text: "runbook: r\ndeadline: \(written)\nsteps: [{ id: a, pause: 1s }]\n"
        )
        #expect(checked.diagnostics.map(\.typo?.meant) == [meant])
    }

    @Test(arguments: ["not_needed", "escalated", "esclated"])
    func `a call has the outcomes of a run`(word: String) {
        let steps =
            "[{ id: c, call: { runbook: other } }, { id: p, when: \"steps.c.outcome == '\(word)'\", pause: 1s }]"
        let checked = CheckedRunbook(
            SourceFile(path: "r.yaml", text: "runbook: r\nsteps: \(steps)\n"),
            loader: RunbookLoader { SourceFile(path: $0, text: "runbook: other\nsteps: [{ id: a, pause: 1s }]\n") }
        )
        #expect(checked.diagnostics.map(\.typo?.meant) == (word == "esclated" ? ["escalated"] : []))
    }
}
