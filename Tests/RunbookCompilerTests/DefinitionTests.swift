// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookCompiler
import RunbookSource
import Testing

/// Tests the expansion of named expressions, and the positions of their mistakes.
@Suite struct DefinitionTests {
    private static func checked(_ definitions: [String], _ steps: String...) -> CheckedRunbook {
        let lines =
            ["runbook: a", "targets: { all: { role: web } }", "define:"] + definitions.map { "  \($0)" }
            + ["steps:"] + steps.map { "  - \($0)" }
        return CheckedRunbook(path: "a.yaml", text: lines.joined(separator: "\n"))
    }

    private static func places(_ runbook: CheckedRunbook) -> [String] {
        runbook.diagnostics.map { "\($0.code.number) \($0.span.start.line):\($0.span.start.column)" }
    }

    @Test(arguments: [
        (["sum: 1 + 2"], "sum * 3 == 9", "(1 + 2) * 3 == 9"),
        (["a: b > 0", "b: size(all)"], "a", "size(all) > 0"),
        (["up: n.serving"], "all.all(n, up)", "all.all(n, n.serving)"),
        (["n: size(all) > 0"], "n && [1].all(n, n > 0)", "(size(all) > 0) && [1].all(n, n > 0)"),
        (["a: size(all) // é"], "a > 0", "size(all) // é\n > 0"),
    ])
    func `a name stands for its expression`(definitions: [String], use: String, expanded: String) throws {
        let runbook = Self.checked(definitions, "{ when: '\(use)', pause: 1s }")
        #expect(runbook.diagnostics == [])
        #expect(try #require(runbook.plan)[Plan.main].states[0].when?.text == expanded)
    }

    @Test func `facts that a name reads are refreshed`() throws {
        let runbook = Self.checked(["ok: has_quorum(all)"], "{ when: ok, pause: 1s }")
        #expect(try #require(runbook.plan)[Plan.main].states[0].when?.reads == ["all"])
    }

    @Test func `a mistake in a definition is reported there once, with its use`() {
        let runbook = Self.checked(
            ["up: all.all(n, n.servng)", "ok: up && true"],
            "ensure: ok",
            "finish: { outcome: failed, message: 'é ${{ up }}' }"
        )
        #expect(Self.places(runbook) == ["304 4:20"])
        #expect(runbook.diagnostics.first?.notes.map(\.span?.start.line) == [7])
    }

    @Test func `a mistake beside a name is reported where it is written`() {
        #expect(Self.places(Self.checked(["count: size(all) + 1"], "ensure: count > cout")) == ["303 6:21"])
        #expect(Self.places(Self.checked(["count: size(all) + 1"], "ensure: count")) == ["307 6:13"])
    }

    @Test(arguments: [
        (["a: a"], 274), (["a: b", "b: c", "c: a"], 274), (["a: '1 +'"], 301),
        (["a: 'true'", "b: 'false'"], 276), (["a: 'true'", "all: 'true'"], 206), (["a: 'true'", "run: 'true'"], 205),
    ])
    func `a wrong definition has one diagnostic`(definitions: [String], code: Int) {
        #expect(Self.checked(definitions, "ensure: a").diagnostics.map { Int($0.code.number) } == [code])
    }

    @Test(arguments: [(8, true), (9, false), (900, false)], [true, false])
    func `a chain has a limit, in either order`(chain: (length: Int, isValid: Bool), isReversed: Bool) {
        let definitions = (1..<chain.length).map { "d\($0): d\($0 + 1)" } + ["d\(chain.length): 'true'"]
        let runbook = Self.checked(isReversed ? definitions.reversed() : definitions, "ensure: d1")
        #expect(Set(runbook.diagnostics.map(\.code.number)).subtracting([136]) == (chain.isValid ? [] : [275]))
    }

    @Test func `an expansion that grows exponentially is refused`() {
        let definitions = (1..<8).map {
            "d\($0): \(Array(repeating: "d\($0 + 1)", count: 20).joined(separator: " + "))"
        }
        #expect(Self.checked(definitions + ["d8: size(all)"], "ensure: d1 > 0").diagnostics.map(\.code.number) == [275])
    }

    @Test func `a secret cannot hide behind a name`() {
        let text = """
            runbook: a
            parameters: { token: { type: secret } }
            define: { key: parameters.token }
            steps: [{ notify: { channels: [oncall], message: "${{ key }}" } }]
            """
        #expect(CheckedRunbook(path: "a.yaml", text: text).diagnostics.map(\.code.number) == [255])
    }
}
