// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import HostCommands
import RunActions
import RunPorts
import RunVocabulary
import SSHClient
import Synchronization
import SystemIO
import Testing

/// Tests local commands with receipts, which use the same shell programs as over SSH.
@Suite struct ReceiptRunnerTests {
    /// An incarnation store on a full disk.
    private struct FullDiskIncarnations: IncarnationMemory {
        struct Full: Error {}

        func incarnation(at place: String) async throws -> String? { nil }
        func remember(_ incarnation: String, at place: String) async throws { throw Full() }
    }

    private final class HostFixture {
        let directory = "/tmp/selfheal-adapters-\(UUID().uuidString.prefix(8))"
        let memory = FakeIncarnations()

        init() throws {
            try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: true)
        }

        deinit {
            try? FileManager.default.removeItem(atPath: self.directory)
        }

        var receipts: String { "\(self.directory)/effects" }

        /// Returns a new engine that replaces its predecessors.
        func engine(term: UInt64 = 1, memory: (any IncarnationMemory)? = nil) throws -> ReceiptCommandRunner {
            ReceiptCommandRunner(
                client: try SSHClient(),
                term: Term(term),
                family: "test",
                localDirectory: self.receipts,
                memory: memory ?? self.memory
            )
        }

        /// Returns a command that appends a line to a file, so that its executions can be counted.
        func act(
            _ effect: EffectID = "run.step.here.1.0",
            then: String = "true",
            repeating: RepeatPolicy = .guarded,
            timeout: Milliseconds = .seconds(60),
            requestedAt: Instant = SystemWallClock().now
        ) -> Action {
            Action(
                effect: effect,
                step: "step",
                target: nil,
                attempt: 1,
                command: .arguments(["sh", "-c", "echo done >>'\(self.directory)/ledger'; \(then)"]),
                summary: "count",
                effectClass: .changes,
                repeating: repeating,
                timeout: timeout,
                requestedAt: requestedAt
            )
        }

        var count: Int {
            let text = (try? String(contentsOfFile: "\(self.directory)/ledger", encoding: .utf8)) ?? ""
            return text.split(separator: "\n").count
        }

        func waitForLedger() async throws {
            try #require(await self.hasLedger())
        }

        /// Returns whether a command starts within a minute.
        func hasLedger() async -> Bool {
            let end = ContinuousClock.now + .seconds(60)
            while self.count == 0, ContinuousClock.now < end {
                try? await Task.sleep(for: .milliseconds(5))
            }
            return self.count > 0
        }
    }

    @Test func `a command runs once, and the next engine can query its result`() async throws {
        let place = try HostFixture()
        let first = try await place.engine().run(place.act(then: "exit 3"), on: nil) { _ in }
        #expect(first.ending == .exited(status: 3))
        let asked = try await place.engine(term: 2).inquire(place.act(then: "exit 3"), on: nil)
        #expect(asked.ending == .exited(status: 3))
        #expect(place.count == 1)
    }

    @Test func `a command that never started is sealed and can no longer start`() async throws {
        let place = try HostFixture()
        _ = try await place.engine().run(place.act("run.other.here.1.0"), on: nil) { _ in }
        guard case .notSent = try await place.engine(term: 2).inquire(place.act(), on: nil).ending else {
            Issue.record("it was never sent")
            return
        }
        guard case .notSent = try await place.engine(term: 3).run(place.act(), on: nil, onOutput: { _ in }).ending
        else {
            Issue.record("it is sealed")
            return
        }
        #expect(place.count == 1)
    }

    @Test(arguments: [(15, true), (2 * 86_400, false)])
    func `a missing receipt is proof unless the next engine's clock is far behind`(
        secondsBehind: Int64,
        isProof: Bool
    ) async throws {
        let place = try HostFixture()
        _ = try await place.engine().run(place.act("run.other.here.1.0"), on: nil) { _ in }
        let requestedAt = Instant(milliseconds: SystemWallClock().now.milliseconds + secondsBehind * 1_000)
        switch try await place.engine(term: 2).inquire(place.act(requestedAt: requestedAt), on: nil).ending {
        case .notSent: #expect(isProof)
        case .inDoubt: #expect(!isProof)
        case let ending: Issue.record("\(ending)")
        }
    }

    @Test func `an inquiry on a host that never ran a command reports not sent`() async throws {
        let place = try HostFixture()
        let report = try await place.engine().inquire(place.act(), on: nil)
        #expect(report.ending == .notSent(reason: "no command was ever started there"))
        #expect(!FileManager.default.fileExists(atPath: place.receipts))
    }

    // A host whose receipts were wiped and recreated is not mistaken for one on which nothing ran.
    @Test func `deleted or recreated receipts leave the command in doubt`() async throws {
        let place = try HostFixture()
        _ = try await place.engine().run(place.act(), on: nil) { _ in }
        try FileManager.default.removeItem(atPath: place.receipts)
        guard case .inDoubt = try await place.engine(term: 2).inquire(place.act(), on: nil).ending else {
            Issue.record("its receipt is gone")
            return
        }
        // Another engine, which does not know the first store, creates a new one.
        _ = try await place.engine(term: 2, memory: FakeIncarnations()).run(place.act("run.other.here.1.0"), on: nil) {
            _ in
        }
        guard case .inDoubt = try await place.engine(term: 3).inquire(place.act(), on: nil).ending else {
            Issue.record("this is not the store in which it was claimed")
            return
        }
    }

    @Test func `a superseded engine sends nothing, and does not report unknown as not sent`()
        async throws
    {
        let place = try HostFixture()
        _ = try await place.engine(term: 5).run(place.act("run.other.here.1.0"), on: nil) { _ in }
        let late = try await place.engine(term: 4).run(place.act(), on: nil) { _ in }
        guard case .notSent(let reason) = late.ending else {
            Issue.record("an older term must not act: \(late)")
            return
        }
        #expect(reason.contains("term 5"))
        guard case .inDoubt = try await place.engine(term: 4).inquire(place.act("run.other.here.1.0"), on: nil).ending
        else {
            Issue.record("the host refused to answer, so nobody knows")
            return
        }
        #expect(place.count == 1)
    }

    @Test func `nothing starts if the receipt store's incarnation cannot be persisted`() async throws {
        let place = try HostFixture()
        let report = try await place.engine(memory: FullDiskIncarnations()).run(place.act(), on: nil) { _ in }
        guard case .notSent = report.ending else {
            Issue.record("\(report)")
            return
        }
        #expect(place.count == 0)
    }

    @Test func `a stop ends the command and is reported, even if it arrives before the start`() async throws {
        let place = try HostFixture()
        let runner = try place.engine()
        let act = place.act(then: "while :; do sleep 1; done")
        async let report = runner.run(act, on: nil) { _ in }
        // Stop the command even if it never started, because nothing else would end it.
        let hasBegun = await place.hasLedger()
        await runner.stop(act.effect)
        #expect(hasBegun)
        #expect(await report.ending == .stopped)
        let next = place.act("run.step.here.2.0")
        await runner.stop(next.effect)
        let overtaken = await runner.run(next, on: nil) { _ in }
        #expect(overtaken.ending == .notSent(reason: "it was stopped before it was sent"))
        #expect(place.count == 1)
    }

    @Test func `a command that times out is killed and reported as timed out`() async throws {
        let place = try HostFixture()
        let act = place.act(then: "while :; do sleep 1; done", timeout: .seconds(4))
        let report = try await place.engine().run(act, on: nil) { _ in }
        #expect(report.ending == .timedOut)
    }

    @Test func `output is streamed while the command runs, including the last line`() async throws {
        let place = try HostFixture()
        let runner = try place.engine()
        let act = place.act(then: "echo waiting; while :; do sleep 1; done")
        let (lines, show) = AsyncStream.makeStream(of: String.self)
        async let report = {
            // End the stream, so that no reader waits for output from a finished command.
            defer { show.finish() }
            return await runner.run(act, on: nil) { show.yield($0.text) }
        }()
        var text = ""
        for await line in lines {
            text += line
            if text.contains("waiting\n") {
                break
            }
        }
        await runner.stop(act.effect)
        #expect(await report.ending == .stopped)
    }

    @Test func `a command without a receipt is killed on timeout, and is in doubt after a crash`() async throws {
        let place = try HostFixture()
        let act = place.act(then: "sleep 30", repeating: .never, timeout: Milliseconds(300))
        let late = try await place.engine().run(act, on: nil) { _ in }
        // Its local session was killed, and no process remains.
        #expect(late.ending == .timedOut)
        let crashed = try await place.engine(term: 2).inquire(act, on: nil)
        guard case .inDoubt = crashed.ending else {
            Issue.record("\(crashed)")
            return
        }
        let quick = place.act("run.step.here.2.0", then: "exit 4", repeating: .never)
        #expect(try await place.engine().run(quick, on: nil) { _ in }.ending == .exited(status: 4))
    }

    // MARK: Receipt store incarnations

    // A run that starts after the receipts were wiped must not make an earlier run interpret "no receipt" as "never
    // ran".
    @Test func `one run's view of a host's receipts does not affect another run`() async throws {
        let place = try HostFixture()
        let first = FakeIncarnations()
        let second = FakeIncarnations()
        _ = try await place.engine(memory: first).run(place.act(), on: nil) { _ in }
        try FileManager.default.removeItem(atPath: place.receipts)
        let other = try await place.engine(term: 2, memory: second).run(place.act("run2.step.here.1.0"), on: nil) { _ in
        }
        #expect(other.ending == .exited(status: 0))
        let asked = try await place.engine(term: 3, memory: first).inquire(place.act(), on: nil)
        guard case .inDoubt(_, let mayStillRun) = asked.ending else {
            Issue.record("it did happen: \(asked)")
            return
        }
        #expect(mayStillRun)
        #expect(place.count == 2)
    }

    @Test func `a run sends nothing more to a host whose receipts another run recreated`() async throws {
        let place = try HostFixture()
        _ = try await place.engine().run(place.act(), on: nil) { _ in }
        try FileManager.default.removeItem(atPath: place.receipts)
        _ = try await place.engine(term: 2, memory: FakeIncarnations()).run(place.act("run2.step.here.1.0"), on: nil) {
            _ in
        }
        let next = try await place.engine(term: 3).run(place.act("run.step.here.2.0"), on: nil) { _ in }
        guard case .notSent(let reason) = next.ending else {
            Issue.record("\(next)")
            return
        }
        #expect(reason.contains("recreated"))
        #expect(place.count == 2)
    }

    @Test func `a command is known not to be running after a host reboot`() async throws {
        let place = try HostFixture()
        let act = place.act(then: "while :; do sleep 1; done")
        let runner = try place.engine()
        async let report = runner.run(act, on: nil) { _ in }
        // Stop the command even if it never started, because nothing else would end it.
        let hasBegun = await place.hasLedger()
        await runner.stop(act.effect)
        #expect(hasBegun)
        _ = await report
        let directory = "\(place.receipts)/\(act.effect.text)"
        let claim = try String(contentsOfFile: "\(directory)/claim", encoding: .utf8)
        var words = claim.split(separator: " ").map(String.init)
        words[3] = "00000000-0000-0000-0000-000000000000"
        try Data(words.joined(separator: " ").utf8).write(to: URL(fileURLWithPath: "\(directory)/claim"))
        try FileManager.default.removeItem(atPath: "\(directory)/status")
        let asked = try await place.engine(term: 2).inquire(act, on: nil)
        guard case .inDoubt(_, mayStillRun: false) = asked.ending else {
            Issue.record("\(asked)")
            return
        }
    }

    // MARK: Stopping

    @Test func `a stop is retried until the command is gone, also by the next engine`() async throws {
        let place = try HostFixture()
        let act = place.act(then: "trap '' TERM; while :; do sleep 1; done")
        let first = try place.engine()
        let lost = Task { await first.run(act, on: nil) { _ in } }
        try await place.waitForLedger()
        // The engine goes away, and the command keeps running.
        lost.cancel()
        _ = await lost.value
        let second = try place.engine(term: 2)
        async let report = second.inquire(act, on: nil)
        await second.stop(act.effect)
        #expect(await report.ending == .stopped)
        #expect(place.count == 1)
    }

    @Test func `a stop that the host refuses leaves the command in doubt`() async throws {
        let place = try HostFixture()
        let act = place.act(then: "while :; do sleep 1; done")
        let old = try place.engine()
        async let report = old.run(act, on: nil) { _ in }
        try await place.waitForLedger()
        let young = try place.engine(term: 2)
        _ = await young.run(place.act("run.other.here.1.0"), on: nil) { _ in }
        await old.stop(act.effect)
        guard case .inDoubt(let reason, mayStillRun: true) = await report.ending else {
            Issue.record("an engine that was overtaken can stop nothing")
            return
        }
        #expect(reason.contains("signalled to stop"))
        async let end = young.inquire(act, on: nil)
        await young.stop(act.effect)
        #expect(await end.ending == .stopped)
    }

    // MARK: Output

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `output is truncated to the action's share and marked as truncated`(policy: RepeatPolicy) async throws {
        let place = try HostFixture()
        var act = place.act(
            then: "i=0; while [ $i -lt 3000 ]; do echo \"line $i äöü\"; i=$((i+1)); done; echo last >&2",
            repeating: policy
        )
        act.outputLimit = 4_096
        let report = try await place.engine().run(act, on: nil) { _ in }
        #expect(report.ending == .exited(status: 0))
        #expect(report.standardOutput.utf8.count <= 4_096 && report.standardOutput.utf8.count > 4_000)
        #expect(report.standardOutput.hasPrefix("line 0 äöü\n"))
        #expect(report.isOutputCut)
        guard policy == .guarded else {
            return
        }
        #expect(report.standardOutput.hasSuffix("line 2999 äöü\n"))
        let asked = try await place.engine(term: 2).inquire(act, on: nil)
        #expect(asked.standardOutput.utf8.count <= 4_096 && asked.isOutputCut)
    }

    @Test func `the output of a command with secrets is not kept on the host`() async throws {
        let place = try HostFixture()
        var act = place.act(then: "echo planted; echo planted >&2; exit 3")
        act.holdsSecrets = true
        let report = try await place.engine().run(act, on: nil) { _ in }
        #expect(report.standardOutput == "planted\n" && report.standardError == "planted\n")
        let names = try FileManager.default.contentsOfDirectory(atPath: "\(place.receipts)/\(act.effect.text)")
        #expect(names.contains("status") && !names.contains("out") && !names.contains("err"))
        let asked = try await place.engine(term: 2).inquire(act, on: nil)
        #expect(asked.ending == .exited(status: 3))
        #expect(asked.standardOutput == "")
    }

    // MARK: Local shell

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `a timeout ends a child in another session`(policy: RepeatPolicy) async throws {
        let place = try HostFixture()
        let act = place.act(
            then: "setsid sh -c 'echo $$ >\(place.directory)/holder; exec sleep 60' & wait",
            repeating: policy,
            timeout: .seconds(1)
        )
        let begun = ContinuousClock.now
        let report = try await place.engine().run(act, on: nil) { _ in }
        #expect(ContinuousClock.now - begun < .seconds(40))
        #expect(report.ending == .timedOut)
        let holder = try String(contentsOfFile: "\(place.directory)/holder", encoding: .utf8)
        let state = try? String(
            contentsOfFile: "/proc/\(holder.trimmingCharacters(in: .newlines))/stat",
            encoding: .utf8
        )
        #expect(state?.contains(") Z") ?? true, "\(state ?? "")")
    }

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `a timeout is in doubt if a detached process lives on, even if it keeps the pipe open`(
        policy: RepeatPolicy
    ) async throws {
        let place = try HostFixture()
        let act = place.act(
            then: "(setsid sh -c 'echo $$ >\(place.directory)/holder; exec sleep 60' &); sleep 60",
            repeating: policy,
            timeout: .seconds(1)
        )
        let report = try await place.engine().run(act, on: nil) { _ in }
        let holder = try String(contentsOfFile: "\(place.directory)/holder", encoding: .utf8)
        #expect(kill(try #require(pid_t(holder.trimmingCharacters(in: .newlines))), SIGKILL) == 0)
        guard case .inDoubt(_, mayStillRun: true) = report.ending else {
            Issue.record("\(report)")
            return
        }
    }

    @Test func `a local command without a receipt is stopped with all its children`() async throws {
        let place = try HostFixture()
        let runner = try place.engine()
        let act = place.act(then: "sh -c 'trap \"\" TERM; while :; do sleep 1; done' & wait", repeating: .never)
        async let report = runner.run(act, on: nil) { _ in }
        // Stop the command even if it never started, because nothing else would end it.
        let hasBegun = await place.hasLedger()
        await runner.stop(act.effect)
        #expect(hasBegun)
        #expect(await report.ending == .stopped)
    }
}
