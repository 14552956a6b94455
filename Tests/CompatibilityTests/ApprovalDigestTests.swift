// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

@Suite struct ApprovalDigestTests {
    private static let now = Instant(milliseconds: 1_000)

    /// A run in which a command prints `output` or is not sent for `problem`, and that then waits at a gate.
    private struct Run {
        var machine: RunMachine
        var events: [RunEvent] = []

        init(_ message: String, set value: String = "1", output: String = "", problem: String? = nil) throws {
            let binding = try PlanFixture.binding(
                """
                runbook: digest
                steps:
                  - id: try
                    run: { local: true, command: [date], effect: reads }
                    timeout: 1m
                    if_failed: keep
                  - id: keep
                    set: { kept: "\(value)" }
                  - id: ask
                    max_visits: 2
                    approve: { message: "\(message)", from: [role:sre], timeout: 5m, on_timeout: refused }
                    if_refused: ask
                """
            )
            self.machine = RunMachine(binding: binding)
            for case .act(let action) in try self.send(.started(at: ApprovalDigestTests.now)) {
                let ending = problem.map { CommandReport.Ending.notSent(reason: $0) } ?? .exited(status: 0)
                let report = CommandReport(ending, standardOutput: output)
                try self.send(.began(action.effect, at: ApprovalDigestTests.now))
                try self.send(.ended(action.effect, report, at: ApprovalDigestTests.now))
            }
        }

        @discardableResult
        mutating func send(_ event: RunEvent) throws -> [RunEffect] {
            self.events.append(event)
            return try self.machine.handle(event)
        }

        mutating func vote(_ decision: Vote.Decision, digest: String) throws {
            let vote = Vote(person: "lin", roles: ["sre"], decision: decision, digest: digest, comment: "")
            try self.send(.voted(try self.gate.step, vote, at: ApprovalDigestTests.now))
        }

        var gate: Gate {
            get throws { try #require(self.machine.openGates.first?.gate) }
        }

        /// The record from which its conversion would know no decisions.
        var gap: Int? {
            UnconvertedRun(of: self.machine.binding, events: self.events) { nil }.converted().state.gap?.record
        }
    }

    @Test(arguments: [
        ("${{ steps.try.results.map(r, r.stdout) }}", "1"), ("Go?", "steps.try.results[0].stdout"),
        ("Go?", "steps.try.results"),
    ])
    func `the digest covers the values in the message and in variables`(message: String, value: String) throws {
        let digests = try ["a", "a", "b"].map { try Run(message, set: value, output: $0).gate.digest }
        #expect(digests[0] == digests[1] && digests[0] != digests[2])
    }

    @Test(arguments: [
        ("${{ run.reason }}", "1"), ("${{ kept }}", "'Failed: ' + run.reason"),
        ("${{ steps.try.results.map(r, r.problem) }}", "1"), ("${{ kept[0].problem }}", "steps.try.results"),
        ("${{ steps.try.results[0].exit_status }}", "1"),
    ])
    func `the digest does not depend on the engine's wording`(message: String, value: String) throws {
        let first = try Run(message, set: value, problem: "one wording").gate
        let second = try Run(message, set: value, problem: "another wording").gate
        #expect(first.message != second.message)
        #expect(first.digest == second.digest)
    }

    @Test func `the formula does not change`() async throws {
        let journal = try await ReleasedStore("gates", of: .sixth).journal()
        var machine = journal.newMachine()
        var count = 0
        for event in journal.events {
            if case .voted(let step, let vote, _) = event {
                #expect(machine.openGates.first { $0.gate.step == step }?.gate.digest == vote.digest)
                count += 1
            }
            _ = try machine.handle(event)
        }
        #expect(count > 2)
    }

    @Test func `a late vote for an earlier gate is no mismatch`() throws {
        var run = try Run("Go?")
        let earlier = try run.gate.digest
        try run.vote(.denied, digest: earlier)
        try run.vote(.granted, digest: earlier)
        #expect(run.machine.outcome == nil && run.gap == nil)
    }

    @Test func `a vote that matches no gate contradicts the record that opened the gate`() throws {
        var run = try Run("Go?")
        let record = run.events.count
        try run.vote(.granted, digest: "sha256:other")
        #expect(run.gap == record)
    }
}
