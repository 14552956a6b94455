// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests list and node parameters, selections by label, and computed locks.
@Suite struct ParameterTests {
    private static let host = "parameters: { host: { type: node, role: zookeeper } }"
    private static let stop = "run: { targets: parameters.host, service: zookeeper, do: stop }"
    private static let one = "runbook: one\n\(host)\nlocks: [\"host-${{ parameters.host.name }}\"]\nsteps:\n"

    @Test func `a node parameter is probed before each decision`() throws {
        let steps =
            "  - \(Self.stop)\n    when: parameters.host.serving\n  - \(Self.stop)\n    when: parameters.host.serving"
        var run = try Transcript(runbook(steps, head: Self.host), parameters: ["host": .string("zk2")])
        #expect(try run.start() == ["observe zk2"])
        #expect(try run.observed(serving("zk2")) == ["act stop zookeeper on zk2"])
        #expect(try run.execute() == ["observe zk2"])
        try run.observed(serving(down: ["zk2"]))
        #expect(run.acts.count == 1 && run.finish != nil)
    }

    @Test func `a list of nodes keeps its order, and an approval names exactly those`() throws {
        let steps = """
              - approve: { message: Go?, from: [role:sre], timeout: 5m, on_timeout: refused }
              - run: { targets: parameters.hosts, service: zookeeper, do: start }
            """
        let text = runbook(steps, head: "parameters: { hosts: { type: nodes } }")
        var run = try Transcript(text, parameters: ["hosts": .strings(["zk3", "zk1", "zk3"])])
        #expect(try run.start().first?.hasSuffix("starts zk3, zk1") == true)
        try run.vote("lin")
        try run.execute()
        try run.execute()
        #expect(run.acts.map(\.target) == ["zk3", "zk1"] && run.finish?.outcome == .succeeded)
    }

    @Test(arguments: [("zk9", "is not a node"), ("b1", "does not have the role 'zookeeper'")])
    func `a wrong node is refused with the available ones`(name: String, flaw: String) throws {
        var run = try Transcript(runbook("  - \(Self.stop)", head: Self.host), parameters: ["host": .string(name)])
        let reason = "the parameter 'host' names '\(name)', which \(flaw); available nodes: zk1, zk2, zk3"
        #expect(run.binding.refusalToStart == reason)
        try run.start()
        #expect(run.acts.isEmpty && run.finish?.outcome == .failed)
    }

    @Test(arguments: ["\"ensemble[1]\"", "\"'zk2'\""])
    func `a call passes a node or its name, with fresh facts`(argument: String) throws {
        let called = Self.one + "  - \(Self.stop)\n    when: parameters.host.serving"
        let text = runbook("  - call: { runbook: one, with: { host: \(argument) } }")
        var run = try Transcript(text, calling: ["one.yaml": called])
        #expect(run.binding.locks.map(\.name) == ["host-zk2"])
        #expect(try run.start() == ["observe zk2"])
        #expect(try run.observed(serving("zk2")) == ["act stop zookeeper on zk2"])
    }

    @Test func `a call with a node of another role is refused before the start`() throws {
        let text = runbook("  - call: { runbook: one, with: { host: \"brokers[0]\" } }")
        var run = try Transcript(text, calling: ["one.yaml": Self.one + "  - \(Self.stop)"])
        #expect(run.binding.refusalToStart?.contains("does not have the role") == true)
        #expect(try run.start().first?.contains("does not have the role 'zookeeper'") == true)
    }

    @Test func `a call in a loop takes the lock of every element at the start`() throws {
        func loop(_ list: String) -> String {
            runbook(
                "  - for_each: { as: n, in: \"\(list)\" }\n    steps: [{ call: { runbook: one, with: { host: n } } }]",
                head: "locks: [roll]"
            )
        }
        let others = ["one.yaml": Self.one + "  - \(Self.stop)"]
        let run = try Transcript(loop("ensemble"), calling: others)
        #expect(run.binding.locks.map(\.name) == ["roll", "host-zk1", "host-zk2", "host-zk3"])
        #expect(Transcript.errors(in: loop("ensemble.filter(m, m.serving)"), calling: others) == [278])
    }

    @Test(arguments: ["", "a\nb"])
    func `a computed lock needs a name of one line`(value: String) throws {
        let head = "parameters: { name: { type: string, default: a } }\nlocks: [\"${{ parameters.name }}\"]"
        let run = try Transcript(runbook("  - pause: 1s", head: head), parameters: ["name": .string(value)])
        #expect(run.binding.refusalToStart?.hasSuffix("it must be one line of 1 to 256 bytes") == true)
    }

    @Test func `lists are read from commas or JSON, and are written so that they can be read again`() {
        #expect(ParameterText.fact("a, b", of: .list) == .strings(["a", "b"]))
        for text in ["a,,b", "[1]", "[a", Array(repeating: "a", count: 1_001).joined(separator: ",")] {
            #expect(ParameterText.fact(text, of: .list) == nil)
        }
        for list in [[], [""], ["a,b", " c"], ["[x"], ["a", "b"]] {
            #expect(ParameterText.fact(ParameterText.text(of: .strings(list)), of: .list) == .strings(list))
        }
    }

    @Test func `labels select nodes, and an unknown label value selects nothing for certain`() throws {
        func text(_ value: String) -> String {
            """
            runbook: tiers
            parameters: { tier: { type: string }, host: { type: node } }
            targets: { chosen: { labels: { tier: "${{ \(value) }}" } } }
            steps:
              - when: size(chosen) < 2
                run: { targets: chosen, service: kafka, do: start }
            """
        }
        let values: [String: Fact] = ["tier": .string("main"), "host": .string("zk1")]
        var run = try Transcript(text("parameters.tier"), parameters: values)
        #expect(try run.start() == ["act start kafka on b2"])
        run = try Transcript(text("parameters.host.labels.tier"), parameters: values)
        #expect(try run.start().first?.contains("the label 'tier' that 'chosen' selects is unknown") == true)
    }

    @Test func `a run knows the time and its requester`() throws {
        let steps =
            "  - pause: 1m\n  - finish: { outcome: succeeded, message: \"${{ run.requested_by }} ${{ run.now }}\" }"
        var run = try Transcript(runbook(steps))
        try run.start()
        #expect(try run.wake() == ["finish succeeded: ada 1970-01-01T00:17:40Z"])
        try run.restart()
    }

    @Test(arguments: [
        ("description: \(String(repeating: "x", count: 8_193))", 140),
        ("parameters: { a: { type: string, role: web } }", 141), ("settings: { a: { type: node, default: x } }", 142),
        ("\(host)\nlocks: [\"${{ parameters.host.serving }}\"]", 277),
        ("parameters: { d: { type: duration } }\ntriggers: [{ condition: \"true\", for: parameters.d }]", 279),
    ])
    func `mistakes in the header are errors`(head: String, code: Int) {
        #expect(Transcript.errors(in: runbook("  - pause: 1s", head: head)) == [code])
    }
}
