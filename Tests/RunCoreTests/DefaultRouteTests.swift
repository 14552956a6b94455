// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunVocabulary
import Testing

/// The default route of a group or of the runbook never passes or skips a gate.
@Suite struct DefaultRouteTests {
    private static let approve = "approve: { message: Go?, from: [role:sre], timeout: 1m, on_timeout: refused }"
    private static let read = "{ id: read, run: { local: true, command: [read], effect: reads } }"
    private static let stop = "{ finish: { outcome: failed } }"
    private static let gates = [
        approve, "confirm: { message: Go }", "if: 'true', then: [{ \(approve) }]", "call: { runbook: gated }",
        "for_each: { as: n, in: '[1]' }, steps: [{ \(approve) }]", "title: Inner, steps: [{ \(approve) }]",
        "parallel: { branches: { a: [{ \(approve) }], b: [{ set: { x: '1' } }] } }",
    ]

    /// Runs the steps and then `change`, and returns whether it was sent; `read` fails, and gates expire by default.
    private static func changes(after steps: String, head: String = "", approving: Bool = false) throws -> Bool {
        let change = "{ id: change, run: { local: true, command: [change], effect: changes }, if_failed: fail }"
        let lenient = "{ title: Ask, if_failed: continue, steps: [{ \(self.approve) }] }"
        var run = try Transcript(
            runbook("  [\(steps), \(change)]", head: head),
            calling: ["gated.yaml": "runbook: gated\nsteps: [\(lenient)]"]
        )
        try run.start()
        while run.finish == nil {
            if try run.drain(failing: "read").isEmpty {
                _ = try approving && !run.machine.openGates.isEmpty ? run.vote("lin") : run.wake()
            }
        }
        let changed = run.acts.contains { $0.step == "change" }
        #expect(changed == (run.finish?.outcome == .succeeded))
        return changed
    }

    private static func group(_ steps: String, _ route: String = "if_failed: continue") -> String {
        "{ title: Prepare, \(route), steps: [\(steps)] }"
    }

    @Test(arguments: gates, ["continue", "change", "[{ pause: 1s }]"])
    func `a group's default stops at a gate`(gate: String, route: String) throws {
        for steps in ["{ \(gate) }", "\(Self.read), { \(gate) }"] {
            #expect(try !Self.changes(after: Self.group(steps, "if_failed: \(route)")))
        }
    }

    @Test(arguments: gates) func `a jump by default stops at a gate`(gate: String) throws {
        #expect(try !Self.changes(after: "{ \(gate) }", head: "if_failed: change"))
        #expect(try !Self.changes(after: "\(Self.read), { \(gate) }", head: "if_failed: [{ pause: 1s, next: change }]"))
        #expect(try !Self.changes(after: "\(Self.group(Self.read, "if_failed: change")), { \(gate) }"))
        let unknown = "{ ensure: 'int(run.id) > 0' }"
        #expect(try !Self.changes(after: "\(unknown), { \(gate) }", head: "if_unknown: change"))
    }

    @Test(arguments: [
        "{ \(approve), if_refused: [\(read), \(stop)] }", "{ if: 'true', then: [\(read), \(stop)] }, { \(approve) }",
        "{ title: Inner, if_failed: [\(read), \(stop)], steps: [{ \(approve) }] }",
    ])
    func `a failure on the way to an ending does not pass the gate`(steps: String) throws {
        #expect(try !Self.changes(after: Self.group(steps)))
    }

    @Test(arguments: [
        group("{ \(approve) }, \(read)"), "\(group(read)), { \(approve) }", "{ \(approve) }, \(group(read))",
        group("{ if: 'true', then: [\(read)], else: [{ \(approve) }] }"),
        "\(group(read)), { if: 'false', then: [{ \(approve) }] }",
        group("\(read), { id: ask, \(approve), if_failed: fail }", "if_failed: ask"),
    ])
    func `a default that bypasses no gate applies`(steps: String) throws {
        #expect(try Self.changes(after: steps, approving: true))
    }

    @Test func `a gate's own route applies`() throws {
        #expect(try Self.changes(after: Self.group("{ \(Self.approve), if_refused: continue }")))
    }

    @Test func `a denial takes a default that ends the run`() throws {
        var run = try Transcript(runbook("  - \(Self.approve)", head: "if_failed: [\(Self.read)]"))
        try run.start()
        try run.vote("lin", .denied)
        #expect(try run.drain() == ["read"] && run.finish?.outcome == .escalated)
    }
}
