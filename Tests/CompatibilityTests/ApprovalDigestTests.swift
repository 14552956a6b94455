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

        var mismatch: VoteMismatch? { VoteMismatch.first(in: self.events, of: self.machine.binding) }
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

    @Test func `the formula of version 2 does not change`() async throws {
        let (binding, events) = try await ReleasedStore("gates").journal()
        var machine = RunMachine(binding: binding)
        for event in events.prefix(while: { $0.record.kind != "gate.voted" }) {
            _ = try machine.handle(event)
        }
        #expect(
            machine.openGates.first?.gate.digest
                == "sha256:f759e1484bd00d2ae4300f95ba7f1582c6fe3d7b19836cb6a025e592e0fbbcd9"
        )
    }

    @Test func `a late vote for an earlier gate is no mismatch`() throws {
        var run = try Run("Go?")
        let earlier = try run.gate.digest
        try run.vote(.denied, digest: earlier)
        try run.vote(.granted, digest: earlier)
        #expect(run.machine.outcome == nil && run.mismatch == nil)
    }

    @Test func `a vote that matches no gate is a mismatch`() throws {
        var run = try Run("Go?")
        try run.vote(.granted, digest: "sha256:other")
        let record = run.events.count
        #expect(run.mismatch?.record == record)
        try run.vote(.granted, digest: run.gate.digest)
        #expect(run.mismatch?.record == record)
    }
}
