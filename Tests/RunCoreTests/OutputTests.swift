// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct OutputTests {
    /// Returns the value of an output as a message shows it.
    private func shown(_ declaration: String, in output: String) throws -> String {
        var run = try Transcript(
            runbook(
                """
                  - { id: read, run: { local: true, command: [x], effect: reads }, outputs: { v: { \(declaration) } } }
                  - { id: end, finish: { outcome: succeeded, message: "${{ toJSON(steps.read.outputs.v) }}" } }
                """
            )
        )
        try run.start()
        try run.execute(output: output)
        return try #require(run.finish).reason
    }

    @Test(arguments: [
        ("type: int", #"{"v": 93}"#, "93"), ("type: int", #"{"v": "93"}"#, "93"),
        ("type: int", "working\r\nv=1\r\nvv=2\r\nv= 93 \r\n", "93"), ("type: number", "v=0.5", "0.5"),
        ("type: bool", #"{"v": true}"#, "true"), ("type: string", "v=a=b", #""a=b""#),
        ("type: list", #"{"v": ["a", 1]}"#, #"["a","1"]"#), ("type: enum, values: [a, b]", "v=b", #""b""#),
        ("type: int, from: a.1.b", #"{"a": [{"b": 1}, {"b": 2}]}"#, "2"), ("type: int, from: a.b", #"{"a.b": 3}"#, "3"),
    ])
    func `an output is read from JSON or from lines`(declaration: String, output: String, value: String) throws {
        #expect(try self.shown(declaration, in: output) == value)
    }

    @Test(arguments: [
        ("type: int", ""), ("type: int", "v=93%"), ("type: string", #"{"v": null}"#), ("type: number", "v=nan"),
        ("type: enum, values: [a, b]", "v=c"), ("type: list", "v=a"), ("type: int, from: a.5", #"{"a": [1]}"#),
    ])
    func `a missing or mistyped output is unknown, and the reason names the step`(
        declaration: String,
        output: String
    ) throws {
        let text = try self.shown(declaration, in: output)
        #expect(text.hasPrefix("(unknown") && text.contains("'read'"), "\(text)")
    }

    @Test func `a wait reads the outputs of each target, and the step has no single value`() throws {
        var run = try Transcript(
            runbook(
                """
                  - id: sync
                    wait: { targets: brokers, ssh: { command: [lag] }, until: result.outputs.lag == 0 }
                    timeout: 1m
                    outputs: { lag: { type: int } }
                  - { id: all, when: "steps.sync.results.all(r, r.outputs.lag == 0)", set: { a: "1" } }
                  - { id: one, when: steps.sync.outputs.lag == 0, set: { b: "1" } }
                """
            )
        )
        func answers(_ lag: Int) -> [NodeName: [String: Fact]] {
            Dictionary(
                uniqueKeysWithValues: run.binding.inventory.nodes.map {
                    ($0.name, ["answered": .bool(true), "stdout": .string("lag=\(lag)")])
                }
            )
        }
        try run.start()
        #expect(try run.probed(answers(5)) == [])
        try run.wake()
        try run.probed(answers(0))
        let outcomes = run.notes.compactMap { if case .left(_, let outcome, _) = $0 { outcome } else { nil } }
        #expect(outcomes == [.succeeded, .succeeded, .refused])
    }
}
