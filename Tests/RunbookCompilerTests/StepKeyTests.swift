// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookLanguage
import RunbookSource
import TestSupport
import Testing

// An editor omits exactly the keys that the checker rejects next to a verb. The test tries every such key with every
// verb.
@Suite struct StepKeyTests {
    private static let verbs = [
        ("probe", "probe: { targets: nodes, http: { port: client } }"),
        ("wait", "wait: { targets: nodes, http: { port: client }, until: result.answered }"),
        ("run", "run: { targets: nodes, service: zookeeper, do: stop }"),
        ("request", "request: { method: GET, url: \"http://a/\", effect: reads }"),
        ("approve", "approve: { message: m, from: [role:sre], timeout: 5m, on_timeout: refused }"),
        ("notify", "notify: { channels: [oncall], message: m }"),
        ("choose", "choose: [{ when: size(nodes) > 1, next: done }, { otherwise: done }, { if_unknown: done }]"),
        ("parallel", "parallel: { branches: { a: [{ id: in_a, pause: 1s }], b: [{ id: in_b, pause: 1s }] } }"),
        ("call", "call: { runbook: restart_brokers }"), ("set", "set: { a: \"1\" }"), ("pause", "pause: 1s"),
        ("finish", "finish: { outcome: succeeded }"),
    ]
    private static let keys = [
        ("require", "require: size(nodes) > 0"), ("retry", "retry: { attempts: 2 }"),
        ("verify", "verify: { tcp: { port: client }, expect: result.open }"), ("timeout", "timeout: 1m"),
        ("undo", "undo: { request: { method: POST, url: \"http://a/\", effect: changes } }"), ("next", "next: done"),
        ("steps", "steps: [{ id: inside, pause: 1s }]"), ("outputs", "outputs: { used: { type: int } }"),
    ]

    @Test(arguments: verbs) func `only keys without effect are refused`(verb: String, body: String) {
        for (key, line) in Self.keys {
            let text = """
                runbook: mend
                targets: { nodes: { role: zookeeper } }
                steps:
                  - id: first
                    \(body)
                    \(line)
                  - id: done
                    finish: { outcome: succeeded }

                """
            let found = compile(MarkedSource(text)).diagnostics
            // The key is unknown, or has no effect here.
            let isRefused = found.contains { [102, 234].contains($0.code.number) }
            let isIdle = StepKeys.withoutEffect(beside: verb).contains(key)
            #expect(isRefused == isIdle, "'\(key)' beside '\(verb)': \(found.map(\.message))")
        }
    }

    @Test(arguments: [
        (
            "wait: { targets: nodes, tcp: { port: client }, until: result.open, timeout: 1m }",
            "next to 'wait:', not inside it"
        ),
        (
            "for_each: { as: node, in: nodes, steps: [{ id: one, pause: 1s }] }",
            "next to 'for_each:', not inside it"
        ),
        ("probe: { tcp: { port: client } }\n    targets: nodes", "inside 'probe:', not next to it"),
    ])
    func `a key at the wrong nesting level is one error`(lines: String, help: String) {
        let text = """
            runbook: mend
            targets: { nodes: { role: zookeeper } }
            steps:
              - id: first
                \(lines)

            """
        let found = compile(MarkedSource(text)).diagnostics.filter { $0.severity == .error }
        #expect(found.map(\.code.number) == [102], "\(found.map(\.message))")
        #expect(found.first?.help == "it belongs \(help)")
    }

    @Test func `a port is a name or a valid number`() {
        for (port, codes) in [("client", []), ("65535", []), ("99999", [106]), ("0", [106])] as [(String, [UInt16])] {
            let healthCheck = "steps: [{ id: look, probe: { targets: nodes, tcp: { port: \(port) } } }]\n"
            let text = "runbook: mend\ntargets: { nodes: { role: web } }\n\(healthCheck)"
            #expect(compile(MarkedSource(text)).diagnostics.map(\.code.number) == codes, "\(port)")
        }
    }
}
