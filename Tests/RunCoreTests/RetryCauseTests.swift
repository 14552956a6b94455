// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests that a retry asks once for each cause, and which work the answer covers.
@Suite struct RetryCauseTests {
    private static let loop =
        "{ id: each, for_each: { as: node, in: ensemble }, steps: [\(Self.step("a", on: "node"))] }"

    private static func step(_ id: String, _ effect: String = "changes", on targets: String = "ensemble") -> String {
        "{ id: \(id), run: { targets: \(targets), command: [\(id)], effect: \(effect) } }"
    }

    private static func failed(_ steps: String..., at failing: String = "a on zk3") throws -> Transcript {
        var run = try Transcript(runbook(steps.map { "  - \($0)\n" }.joined()))
        try run.start()
        try run.drain(failing: failing)
        return run
    }

    /// Starts a retry after another run has changed every node; the node `edited` has a second cause.
    private static func retry(
        _ failed: Transcript,
        after other: String = "r9",
        edited: NodeName? = nil,
        _ change: (inout RunBinding) -> Void = { _ in }
    ) throws -> Transcript {
        var binding = try failed.retry().binding
        let plan = try failed.retryPlan()
        let findings = plan.commands.map { command in
            let second = command.target == edited ? "\nthe file has changed" : ""
            return (command, "run \(other) has changed \(command.target ?? "") since\(second)")
        }
        binding.retry = plan.work(for: binding, findings: Dictionary(findings) { $1 })
        change(&binding)
        var retry = Transcript(binding: binding)
        try retry.start()
        return retry
    }

    @Test(
        arguments: [loop, step("a"), step("a", on: "ensemble, batch: { size: 2 }")],
        [Continuation.Kind.resume, .skip]
    )
    func `one answer covers the finished work on all nodes, and no other work`(
        step: String,
        answer: Continuation.Kind
    ) throws {
        var retry = try Self.retry(Self.failed(step))
        #expect(retry.machine.pause?.pauses.count == 1)
        try retry.restart()
        try retry.unpause(answer)
        #expect(try retry.drain() == (answer == .resume ? ["a on zk1", "a on zk2"] : []) + ["a on zk3"])
        #expect(retry.finish?.outcome == .succeeded)
    }

    @Test func `a finding is no cause if no work is skipped`() throws {
        var retry = try Self.retry(Self.failed(Self.loop, at: "a on zk1"))
        #expect(try retry.drain().count == 3 && retry.finish?.outcome == .succeeded)
    }

    @Test func `a skip does not hide a second cause`() throws {
        var retry = try Self.retry(Self.failed(Self.loop), edited: "zk2")
        try retry.unpause(.skip)
        #expect(retry.question.contains("the file has changed") && !retry.question.contains("r9"))
    }

    @Test func `a yes for two causes does not repeat work that has only one`() throws {
        var retry = try Self.retry(Self.failed(Self.loop), edited: "zk1")
        try retry.unpause()
        #expect(try retry.drain() == ["a on zk1"] && retry.question.contains("'each' for zk2"))
    }

    @Test func `a yes about another step repeats nothing irreversible`() throws {
        var retry = try Self.retry(Self.failed(Self.step("b"), Self.step("move", "moves_data"), Self.step("a")))
        try retry.unpause()
        #expect(try retry.drain() == ["b on zk1", "b on zk2", "b on zk3"] && retry.question.contains("move"))
    }

    @Test func `the preview follows a timeout that the earlier run expected`() throws {
        let steps = """
              - id: watch
                wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: result.serving, every: 1m }
                timeout: 10s
                if_timed_out: decide
              - { id: seen, pause: 0s }
              - { id: decide, if: steps.watch.succeeded, then: [finish: { outcome: not_needed, message: back }] }
              - { id: a, run: { targets: brokers, command: [a], effect: changes } }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        while run.open.contains(where: { if case .probe = $0 { true } else { false } }) {
            try run.probed(serving(down: ["zk1", "zk2", "zk3"]))
            try run.clock(after: .seconds(10))
        }
        #expect(try run.drain(failing: "a on b1") == ["a on b1"])
        let forecast = try RetryForecast(of: run.retry().binding, after: run.retryPlan())
        #expect(!forecast.willAsk && forecast.lines.map(\.kind) == [.sent, .sent])
    }

    @Test func `the preview folds away the expressions of targets and values that only the retry will know`() throws {
        let steps = """
              - { id: a, run: { local: true, command: [a], effect: changes } }
              - id: b
                run:
                  targets: "ensemble.filter(n, n.health == 'down')"
                  command: [b, "${{ steps.a.results[0].stdout }}"]
                  effect: changes
              - id: each
                for_each: { as: n, in: "ensemble.filter(n, n.serving)" }
                steps: [{ id: c, run: { targets: n, command: [c], effect: changes } }]
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.execute(.exited(status: 1))
        let texts = try RetryForecast(of: run.retry().binding, after: run.retryPlan()).lines.map {
            $0.folded($0.detail)
        }
        try #require(texts.count == 3 && !texts.joined().contains("${{"), "\(texts)")
        #expect(texts[1].hasPrefix(" on nodes that are chosen when it runs: b "))
        #expect(texts[2].hasPrefix(" on nodes that are chosen when it runs: c"))
    }

    @Test func `an answer in the preview applies only to the question that was shown`() throws {
        let failed = try Self.failed(Self.loop)
        let forecast = try RetryForecast(of: Self.retry(failed).binding, after: failed.retryPlan())
        #expect(forecast.lines.count { $0.kind == .asked } == 1)
        let answers = [try #require(forecast.question).id: false]
        var retry = try Self.retry(failed) { $0.retry?.answers = answers }
        #expect(try retry.drain() == ["a on zk3"] && failed.mismatch(ofPreviewWith: retry) == nil)
        let later = try Self.retry(failed, after: "r10") { $0.retry?.answers = answers }
        #expect(later.question.contains("r10"))
    }

    @Test func `a stored retry without a trace asks about a command in an uncertain state`() throws {
        var binding = try Self.failed(Self.step("a")).retry().binding
        binding.retry?.trace = nil
        let stored = try JSONEncoding.encode(try #require(binding.retry)).text
        let uncertain = stored.replacing(/"state": ?"done"/, with: #""state":"uncertain""#)
        binding.retry = try JSONDecoding.decode(from: JSON(parsing: uncertain)) as EarlierWork
        var retry = Transcript(binding: binding)
        try retry.start()
        #expect(retry.acts.isEmpty && retry.question.contains("a later command may have reversed it"))
    }

    @Test(arguments: ["restarts", "changes"])
    func `a drained node is probed if the run may have left it down, also by a second retry`(effect: String) throws {
        let drain = "{ id: drain, run: { local: true, command: [drain], effect: changes, drains: 'ensemble[2]' } }"
        let failed = try Self.failed(drain, Self.step("a", effect, on: "'ensemble[2]'"))
        let refused = try Self.retry(failed) { $0.retry?.isUnattended = true }
        for plan in try [failed.retryPlan(), refused.retryPlan()] {
            #expect(plan.commands.first?.drained == ["zk3"])
            #expect(plan.drainedWhileDown == (effect == "restarts" ? ["zk3"] : []))
        }
    }

    @Test(arguments: [false, true])
    func `a drain is no question if its node kept serving after a failed restart`(wentDown: Bool) throws {
        let drain = "{ id: drain, run: { local: true, command: [drain], effect: changes, drains: 'first[0]' } }"
        var run = try Transcript.onFleet("  [\(drain), \(Self.step("a", "restarts", on: "first"))]")
        try run.start()
        for status in [0, 1] {
            try run.look()
            try run.execute(.exited(status: status))
        }
        try run.keepLooking(down: wentDown ? ["web1"] : [])
        try #require(run.finish?.outcome == .failed)
        #expect(try run.retryPlan().drainedWhileDown == (wentDown ? ["web1"] : []))
        if !wentDown {
            var retry = try run.retry(isUnattended: true)
            #expect(try retry.work() == ["a on web1"])
        }
    }
}
