// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests guards, branches, routes and the report of a run's ending.
@Suite struct StructureTests {
    private static func command(_ name: String) -> String {
        "run: { local: true, command: [\(name)], effect: changes }"
    }

    private static func runbook(_ steps: String, head: String = "") -> String {
        "runbook: a\ntargets: { ensemble: { role: zookeeper } }\nreport_to: [oncall]\n\(head)\nsteps: [\(steps)]"
    }

    private static func report(of run: Transcript) -> Notice? {
        run.open.lazy.compactMap { if case .notify(let notice) = $0 { notice } else { nil } }.first
    }

    /// Runs to the end with every command failing that is named in `failing`, and returns the steps of the commands.
    private static func commands(_ run: inout Transcript, failing: Set<StepKey> = []) throws -> [String] {
        while let act = run.acts.last, run.finish == nil, self.report(of: run) == nil {
            try run.execute(.exited(status: failing.contains(act.step) ? 1 : 0))
        }
        if run.finish == nil {
            try run.notified()
        }
        return run.acts.map(\.step.text)
    }

    @Test func `a guard can fail the run, and the report says that on_failure did not finish`() throws {
        let head = "on_failure: [{ id: restore, title: Restore it, \(Self.command("restore")) }]"
        var run = try Transcript(Self.runbook("{ ensure: size(ensemble) > 9, else: fail }", head: head))
        _ = try run.start()
        #expect(run.acts.map(\.step) == ["on_failure/restore"])
        try run.execute(.exited(status: 7))
        let report = try #require(Self.report(of: run)).message
        #expect(report.contains("on_failure stopped at 'Restore it'") && report.contains("exit status 7"), "\(report)")
        try run.notified()
        #expect(run.finish?.outcome == .failed)
    }

    private static let states: [(facts: [NodeName: [String: Fact]], hasQuorum: Bool?)] = [
        (serving("zk1", "zk2"), true), (serving("zk1", down: ["zk2"]), nil), (serving(down: ["zk1", "zk2"]), false),
    ]

    @Test(arguments: states.indices)
    func `an unknown condition selects no branch`(index: Int) throws {
        let steps = """
            { if: has_quorum(ensemble), then: [{ id: a, \(Self.command("a")) }], else: [{ id: b, \(Self.command("b")) }] },
            { id: c, \(Self.command("c")) }
            """
        var run = try Transcript(Self.runbook(steps))
        #expect(try run.start() == ["observe zk1 zk2 zk3"])
        try run.observed(Self.states[index].facts)
        let hasQuorum = Self.states[index].hasQuorum
        #expect(try Self.commands(&run) == hasQuorum.map { [$0 ? "a" : "b", "c"] } ?? [])
        #expect(run.finish?.outcome == (hasQuorum == nil ? .escalated : .succeeded))
    }

    @Test(arguments: states.indices)
    func `a guard passes only on evidence, and gives its own reason only if it is false`(index: Int) throws {
        let steps = "{ ensure: has_quorum(ensemble), else: No quorum. }, { id: a, \(Self.command("a")) }"
        var run = try Transcript(Self.runbook(steps))
        try run.start()
        try run.observed(Self.states[index].facts)
        let hasQuorum = Self.states[index].hasQuorum
        #expect(try Self.commands(&run) == (hasQuorum == true ? ["a"] : []))
        #expect((run.finish?.reason == "No quorum.") == (hasQuorum == false))
    }

    @Test func `steps for an unknown condition do not fall through to a command`() throws {
        let steps = "{ ensure: has_quorum(ensemble), if_unknown: [{ set: { a: '1' } }] }, { \(Self.command("a")) }"
        var run = try Transcript(Self.runbook(steps))
        try run.start()
        try run.observed(serving("zk1"))
        #expect(try Self.commands(&run) == [] && run.finish?.outcome == .escalated)
    }

    @Test(arguments: [
        ("a", ["a", "b", "c", "d"], RunOutcome.succeeded), ("b", ["a", "b", "repair", "d"], .succeeded),
        ("c", ["a", "b", "c"], .failed), ("d", ["a", "b", "c", "d", "last"], .escalated),
    ])
    func `the innermost route applies`(failing: String, sent: [String], outcome: RunOutcome) throws {
        let steps = """
            { title: Phase, if_failed: [{ id: repair, \(Self.command("repair")), next: continue }], steps: [
              { id: a, \(Self.command("a")), if_failed: continue }, { id: b, \(Self.command("b")) },
              { id: c, \(Self.command("c")), if_failed: fail }] },
            { id: d, \(Self.command("d")) }
            """
        var run = try Transcript(Self.runbook(steps, head: "if_failed: [{ id: last, \(Self.command("last")) }]"))
        try run.start()
        #expect(try Self.commands(&run, failing: [StepKey(failing)]) == sent)
        #expect(run.finish?.outcome == outcome)
    }

    @Test(arguments: [
        ("outcome: succeeded, message: Done.", Severity.info), ("outcome: escalated", .critical),
        ("outcome: failed, severity: warning", .warning), ("outcome: not_needed, severity: info", .info),
        ("outcome: not_needed", nil),
    ])
    func `an ending is reported once, with its severity`(finish: String, severity: Severity?) throws {
        var run = try Transcript(
            Self.runbook("{ for_each: { as: n, in: '[1, 2]' }, steps: [{ finish: { \(finish) } }] }")
        )
        try run.start()
        #expect(Self.report(of: run)?.severity == severity && (run.finish == nil) == (severity != nil))
        if severity != nil {
            try run.notified(failing: ["oncall"])
            #expect(run.finish != nil && run.open.isEmpty)
        }
    }

    @Test func `the report has the outcome after a failed cleanup`() throws {
        let steps = "{ finish: { outcome: succeeded, severity: info, message: Done } }"
        var run = try Transcript(Self.runbook(steps, head: "finally: [{ id: unmute, \(Self.command("unmute")) }]"))
        try run.start()
        #expect(Self.report(of: run) == nil)
        try run.execute(.exited(status: 1))
        let report = try #require(Self.report(of: run))
        #expect(report.severity == .critical && report.message.contains("'unmute' did not succeed"))
    }

    @Test func `a report survives a crash with its id, and a late cancel does not change the outcome`() throws {
        var run = try Transcript(Self.runbook("{ finish: { outcome: succeeded } }"))
        try run.start()
        let first = try #require(Self.report(of: run))
        try run.restart()
        try run.cancel()
        #expect(Self.report(of: run) == first)
        try run.notified()
        #expect(run.finish?.outcome == .succeeded)
    }

    @Test func `a cancelled run is reported`() throws {
        var run = try Transcript(Self.runbook("{ title: Rest, pause: 1h }"))
        try run.start()
        try run.cancel()
        #expect(Self.report(of: run)?.message.contains("cancelled by") == true)
        try run.notified()
        #expect(run.finish?.outcome == .cancelled)
    }

    @Test func `a called runbook reports only where its caller does not`() throws {
        let called = "runbook: b\nreport_to: [oncall, owner]\nsteps: [{ ensure: 'false', else: No. }]"
        var run = try Transcript(Self.runbook("{ call: { runbook: b.yaml } }"), calling: ["b.yaml": called])
        #expect(try run.start() == ["tell owner: No."])
        try run.notified()
        #expect(Self.report(of: run)?.channels == ["oncall"])
    }

    @Test func `problems lists the targets that have one`() throws {
        let steps = """
            { id: look, probe: { targets: ensemble, tcp: { port: client } } },
            { finish: { outcome: failed, message: "${{ problems(steps.look.results) }}" } }
            """
        var run = try Transcript(Self.runbook(steps))
        try run.start()
        let fine: [String: Fact] = ["problem": .string("")]
        try run.probed(["zk1": fine, "zk2": ["problem": .string("timed out")], "zk3": fine])
        #expect(Self.report(of: run)?.message == "[zk2: timed out]")
    }
}
