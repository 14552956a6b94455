// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct InputTests {
    private static let text = runbook(
        """
          - id: ask
            approve:
              message: Which?
              from: [role:sre]
              needed: 2
              timeout: 15m
              on_timeout: refused
              inputs:
                member: { type: enum, values_from: "ensemble.filter(n, !n.serving).map(n, n.name)" }
                limit: { type: int, default: 5 }
                note: { type: string, default: none }
            if_refused: end
          - id: act
            run: { targets: "ensemble.filter(n, n.name == steps.ask.inputs.member)", command: [x], effect: changes }
          - id: end
            finish: { outcome: succeeded, message: "${{ toJSON(steps.ask.approved_by) }} ${{ steps.ask.inputs.limit }}" }
        """
    )

    private func atGate(
        _ facts: [NodeName: [String: Fact]] = serving("zk1", down: ["zk2", "zk3"])
    ) throws -> Transcript {
        var run = try Transcript(Self.text)
        try run.start()
        try run.observed(facts)
        return run
    }

    @Test func `later steps read the inputs and the approvers, also after a restart`() throws {
        var run = try self.atGate()
        #expect(run.machine.openGates.first?.gate.inputs.first?.type.values == ["zk2", "zk3"])
        try run.vote("lin", inputs: ["member": "zk3"])
        try run.restart()
        #expect(try run.vote("max", inputs: ["member": "zk3", "limit": "+5"]) == ["close ask", "act x on zk3"])
        try run.execute(on: "zk3")
        #expect(run.finish?.reason == #"["lin","max"] 5"#)
    }

    @Test func `an approval of other values does not count`() throws {
        var run = try self.atGate()
        try run.vote("lin", inputs: ["member": "zk3", "limit": "7"])
        #expect(try run.vote("max", inputs: ["member": "zk2", "limit": "7"]) == [])
        #expect(try run.vote("max", inputs: ["member": "zk3"]) == [])
        #expect(run.ignored == [.vote("ask", "max", .otherInputs), .vote("ask", "max", .otherInputs)])
    }

    @Test(arguments: [
        [:], ["member": "zk1"], ["member": "zk2", "limit": "many"], ["member": "zk2", "limt": "1"],
        ["member": "zk2", "note": "a\nb"], ["member": "zk2", "note": String(repeating: "a", count: 1_001)],
    ])
    func `an approval with invalid inputs does not count`(inputs: [String: String]) throws {
        var run = try self.atGate()
        try run.vote("lin", inputs: inputs)
        #expect(run.ignored == [.vote("ask", "lin", .invalidInputs)])
    }

    @Test func `a denial needs no inputs, and leaves them unknown`() throws {
        var run = try self.atGate()
        try run.vote("lin", inputs: ["member": "zk3"])
        try run.vote("max", .denied)
        #expect(run.finish?.reason.hasPrefix("[] (unknown") == true)
    }

    @Test func `the digest covers the choices`() throws {
        let runs = [try self.atGate(), try self.atGate(serving("zk1", "zk2", down: ["zk3"]))]
        #expect(Set(runs.compactMap { $0.machine.openGates.first?.gate.digest }).count == 2)
    }

    @Test(arguments: [serving("zk1", "zk2", "zk3"), serving("zk1", down: ["zk2"])])
    func `a gate with no choices, or unknown ones, does not open`(facts: [NodeName: [String: Fact]]) throws {
        let run = try self.atGate(facts)
        #expect(run.notes.contains { if case .left("ask", .refused, _) = $0 { true } else { false } })
    }
}
