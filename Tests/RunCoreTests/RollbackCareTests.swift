// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct RollbackCareTests {
    private static func command(_ name: String) -> String {
        let effects = [
            "stop": "stops", "start": "starts", "restart": "restarts", "smoke": "reads",
            "drain": "changes, drains: node", "undrain": "changes, returns: node",
        ]
        return "run: { targets: node, command: [\(name)], effect: \(effects[name] ?? "changes") }"
    }

    private static func step(_ name: String, undo: String? = nil) -> String {
        "{ id: \(name), \(self.command(name))\(undo.map { ", undo: { \(self.command($0)) }" } ?? "") }"
    }

    private static let file = "{ id: config, file: { targets: node, path: /f, content: new } }"
    private static let upgrade = [step("stop", undo: "start"), step("install", undo: "uninstall"), step("start")]
    private static let deployment = [
        step("drain", undo: "undrain"), file, step("restart", undo: "restart"), step("undrain", undo: "drain"),
    ]

    private static func loop(_ steps: [String], over nodes: String = "brokers") -> String {
        "  - { id: each, for_each: { as: node, in: \(nodes) }, steps: [\(steps.joined(separator: ", "))] }\n"
    }

    /// Returns a run that has finished both brokers, and whose last step has failed.
    private static func failed(_ steps: [String]) throws -> Transcript {
        let text = runbook(self.loop(steps) + "  - run: { local: true, command: [smoke], effect: reads }")
        var run = try Transcript(text + "on_failure: undo")
        try run.start()
        for _ in 0..<2 * steps.count {
            try run.execute()
        }
        try run.execute(.exited(status: 1))
        return run
    }

    private static func verbs(_ lines: [String]) -> String {
        lines.map { $0.prefix { $0 != " " } }.joined(separator: " ")
    }

    @Test func `one answer covers all nodes, also after a crash`() throws {
        var run = try Self.failed(Self.upgrade)
        #expect(try run.restart() == [] && run.machine.pause?.text.contains("on b1, b2 without the stop?") == true)
        try run.unpause()
        #expect(try Self.verbs(run.drain()) == "uninstall start uninstall start" && run.finish?.outcome == .failed)
        #expect(run.machine.leftovers.text.contains("the service on b1 may still run with 'install'"))
    }

    @Test func `the run escalates without an answer`() throws {
        var run = try Self.failed(Self.upgrade)
        try run.clock(after: .minutes(30))
        #expect(run.finish?.outcome == .escalated && run.acts.count == 7)
        #expect(
            run.machine.summary?.nodeLines == ["left half done: b1, b2 (changed by 'stop', 'install', 'start')"]
        )
    }

    @Test func `a deployment is rolled back node by node, across a hold, and a retry repeats all of it`() throws {
        var run = try Self.failed(Self.deployment)
        try run.execute()
        var report = CommandReport(.notSent(reason: "b2 is held"))
        report.deferredBy = .hold
        try run.send(.ended(try run.begin().effect, report, at: run.now))
        try run.unpause(.release, after: .minutes(60))
        #expect(try Self.verbs(run.drain()) == "restore restart undrain drain restore restart undrain")
        #expect(run.machine.summary?.lines == ["undone: b1, b2"])
        var retry = try run.retry()
        #expect(try Self.verbs(retry.drain()) == "drain write restart undrain drain write restart undrain smoke")
    }

    @Test func `a dead host stops the rollback before the next node is drained`() throws {
        var run = try Self.failed(Self.deployment)
        try run.execute()
        try run.execute(.notSent(reason: "no route"))
        #expect(run.machine.leftovers.text.contains("b2 is drained (by the undo of 'undrain' for b2"))
        let results = run.machine.summary?.results.map(\.status)
        #expect(
            run.finish?.outcome == .escalated && results == [.halfDone, .halfDone]
                && run.machine.drainedNodes.map(\.node) == ["b2"]
        )
    }

    @Test(arguments: [("reload", "unlink restore reload"), ("restart", "restore restart unlink")])
    func `only a reload waits for a change that may be an undeclared drain`(verb: String, order: String) throws {
        let steps = [Self.file, Self.step("link", undo: "unlink"), Self.step(verb, undo: verb), Self.step("unlink")]
        var run = try Self.failed(steps)
        #expect(try Self.verbs(run.drain()) == "\(order) \(order)")
    }

    @Test func `an undo asks if an operator has started the node during a pause`() throws {
        let stop = "{ run: { targets: node, service: web, do: stop } }"
        var run = try Transcript.onFleet(Self.loop([stop] + Self.upgrade.dropFirst(), over: "first"))
        try run.start()
        try run.look()
        try run.execute()
        try run.look(down: ["web1"])
        let install = try run.begin()
        try run.pause()
        try run.ended(install, .exited(status: 0))
        try run.look(down: ["web1"])
        try run.clock(after: .minutes(5))
        try run.undo()
        #expect(try run.look() == [] && run.machine.pause?.text.contains("web1 may be in service again") == true)
    }

    @Test(arguments: ["reload", "restart"])
    func `a release is switched back first if no step could end a drain`(verb: String) throws {
        var run = try Self.failed([Self.step("link", undo: "unlink"), Self.step(verb, undo: verb)])
        #expect(try Self.verbs(run.drain()) == "unlink \(verb) unlink \(verb)")
        #expect(run.machine.summary?.lines == ["undone: b1, b2"])
    }

    @Test(arguments: [["apply"], ["apply", "restart"], ["build", "apply"]])
    func `a command that is its own undo follows the restored file`(verbs: [String]) throws {
        var run = try Self.failed([Self.file] + verbs.map { Self.step($0, undo: $0) } + [Self.step("announce")])
        let order = "restore \(verbs.joined(separator: " "))"
        #expect(try Self.verbs(run.drain()) == "\(order) \(order)")
    }

    @Test(arguments: [("", "restore promote"), ("targets: 'ensemble[0]', ", "promote restore")])
    func `the same command on another node keeps its place`(targets: String, order: String) throws {
        let undo = "undo: { run: { \(targets)command: [promote], effect: changes } }"
        var run = try Self.failed([Self.file, "{ \(Self.command("promote")), \(undo) }"])
        #expect(try Self.verbs(run.drain()) == "\(order) \(order)")
    }

    @Test(arguments: ["reload", "restart"])
    func `a release is switched back first although another change follows`(verb: String) throws {
        var run = try Self.failed([
            Self.step("link", undo: "unlink"), Self.step(verb, undo: verb), Self.step("tag", undo: "untag"),
        ])
        #expect(try Self.verbs(run.drain()) == "untag unlink \(verb) untag unlink \(verb)")
        #expect(run.machine.summary?.lines == ["undone: b1, b2"])
    }

    @Test(arguments: [("leave", "join", "reload"), ("leave", "join", "restart"), ("disable", "admit", "restart")])
    func `an undeclared drain still ends last`(drain: String, end: String, verb: String) throws {
        var run = try Self.failed([
            Self.step("fetch", undo: "discard"), Self.step(drain, undo: "join"), Self.step("link", undo: "unlink"),
            Self.step(verb, undo: verb), Self.step(end),
        ])
        #expect(try Self.verbs(run.drain()) == "unlink discard \(verb) join unlink discard \(verb) join")
    }
}
