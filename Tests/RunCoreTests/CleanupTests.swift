// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the outcome of a run whose `finally` does not complete.
@Suite struct CleanupTests {
    private static let command = "run: { local: true, command: [x], effect: changes }"

    private static func runbook(finally steps: String) -> String {
        """
        runbook: a
        steps:
          - { id: work, \(self.command) }
        on_failure:
          - { id: page, notify: { channels: [oncall], message: failed } }
        finally: [\(steps)]
        """
    }

    private static let two = Self.runbook(finally: "{ id: start, \(command) }, { id: unmute, \(command) }")
    private static let reason =
        "the cleanup step 'start' did not succeed: the engine's machine: exit status 1; skipped cleanup: unmute"

    @Test func `a failed command escalates, and names what was skipped`() throws {
        var run = try Transcript(Self.two)
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1))
        #expect(run.finish?.outcome == .escalated && run.finish?.reason == Self.reason)
        #expect(run.acts.count == 2)
        #expect(run.notes.last == .cleanupStopped("finally/start", reason: Self.reason, channels: ["oncall"]))
    }

    @Test func `a run that had failed keeps its first reason`() throws {
        var run = try Transcript(Self.two)
        try run.start()
        try run.execute(.exited(status: 2))
        try run.notified()
        try run.execute(.exited(status: 1))
        #expect(run.finish?.outcome == .escalated)
        #expect(run.finish?.reason == "the engine's machine: exit status 2; \(Self.reason)")
    }

    @Test func `a called runbook's cleanup fails the call`() throws {
        let caller = "runbook: b\nsteps:\n  - { id: inner, call: { runbook: a.yaml } }"
        var run = try Transcript(caller, calling: ["a.yaml": Self.two])
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1))
        #expect(run.finish?.outcome == .failed && run.finish?.reason == "escalated: \(Self.reason)")
    }

    @Test(arguments: [(true, RunOutcome.escalated), (false, .succeeded)])
    func `a failed wait escalates only if a command is skipped`(hasCommand: Bool, outcome: RunOutcome) throws {
        let wait = "{ id: ready, wait: { http: { url: 'http://h/' }, until: result.status == 200 }, timeout: 1s }"
        var run = try Transcript(Self.runbook(finally: wait + (hasCommand ? ", { id: start, \(Self.command) }" : "")))
        try run.start()
        try run.execute()
        while run.finish == nil {
            if run.open.isEmpty { try run.wake() } else { try run.probed([:], engine: ["status": .int(503)]) }
        }
        #expect(run.finish?.outcome == outcome)
    }
}
