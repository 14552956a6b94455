// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunReplay
import RunTestSupport
import RunVocabulary
import Testing

/// Tests replays of recorded runs against changed runbooks.
@Suite struct ChangedReplayTests {
    private func replay(
        _ text: String = RecordedRuns.everything,
        hosts: FakeHosts = FakeHosts(),
        exchanging old: String,
        for new: String
    ) async throws -> ChangedReplay {
        let recording = try await RecordedRuns.run(text, hosts: hosts)
        let plan = try RecordedRuns.plan(RecordedRuns.changed(text, old, new))
        return try ChangedReplay(recording, with: plan, parameters: [:])
    }

    @Test func `an unchanged runbook never diverges, even after a crash at any record`() async throws {
        let plan = try RecordedRuns.plan(RecordedRuns.everything)
        let count = try await RecordedRuns.run(RecordedRuns.everything).events.count
        for record in 0...count {
            let recording = try await RecordedRuns.run(RecordedRuns.everything, crashAfter: record == 0 ? nil : record)
            let replay = try ChangedReplay(recording, with: plan, parameters: [:])
            #expect(replay.divergence == nil, "crash after \(record): \(replay.text())")
            #expect(replay.outcome == .succeeded)
            #expect(replay.text().contains("new.yaml makes the same decisions in all"))
        }
    }

    @Test func `another title, comment or time limit that is not reached makes no difference`() async throws {
        let changed = try RecordedRuns.changed(
            RecordedRuns.everything,
            "title: A little of everything",
            "title: Another"
        )
        let longer = try RecordedRuns.changed(changed, "timeout: 1m", "timeout: 2m")
        let recording = try await RecordedRuns.run(RecordedRuns.everything)
        let replay = try ChangedReplay(recording, with: RecordedRuns.plan(longer), parameters: [:])
        #expect(replay.divergence == nil, "\(replay.text())")
    }

    // The divergence is reported with both decisions, and the replay continues with the recorded responses.
    @Test func `a removed pause diverges there, and the rest is answered from the journal`() async throws {
        let replay = try await self.replay(exchanging: "pause: 5s", for: "pause: 1s")
        let divergence = try #require(replay.divergence)
        #expect(divergence.recorded.isEmpty)
        #expect(divergence.changed.contains { $0.text.hasPrefix("rest succeeded") }, "\(replay.text())")
        #expect(replay.gaps.isEmpty, "\(replay.text())")
        #expect(replay.outcome == .succeeded, "\(replay.text())")
    }

    @Test func `a reworded notice diverges at its step, whose lines are named`() async throws {
        let replay = try await self.replay(exchanging: "message: done", for: "message: all is done")
        let divergence = try #require(replay.divergence)
        #expect(divergence.recorded.first?.text == "notifies oncall: done")
        #expect(divergence.changed.first?.text == "notifies oncall: all is done")
        let text = replay.text()
        #expect(text.contains("(new.yaml:19)"), "\(text)")
        #expect(replay.outcome == .succeeded, "\(text)")
    }

    // Nothing is invented. There is no evidence for a command that was never sent, or for a probe after such a command.
    @Test func `a command that the run never sent is a gap that stops the replay`() async throws {
        let replay = try await self.replay(exchanging: "command: [local, act]", for: "command: [local, deed]")
        let gap = try #require(replay.gaps.first)
        #expect(gap.wanted == "the result of local deed to this machine", "\(gap.wanted)")
        #expect(gap.reason == "the recorded run did not do this")
        #expect(gap.step == "here")
        #expect(replay.outcome == nil)
        #expect(
            replay.text().contains(
                "the outcome cannot be determined from this recording; the recorded run ended as succeeded"
            )
        )
    }

    @Test func `observations after a command are not used for a run that omits the command`() async throws {
        let step = """
              - id: each
                for_each: { as: node, in: nodes, serial: 2 }
                steps:
                  - id: change
                    run: { targets: "[node]", command: [change, "${{ node.name }}"], effect: changes }
                    timeout: 1m
                    retry: { attempts: 2, backoff: fixed, initial: 1s }

            """
        let replay = try await self.replay(exchanging: step, for: "")
        let gap = try #require(replay.gaps.first)
        #expect(gap.step == "look", "\(replay.text())")
        #expect(gap.reason == "the recorded run did this only after other commands had been sent", "\(replay.text())")
    }

    @Test func `reordered steps diverge at the first of them`() async throws {
        let text = try RecordedRuns.changed(RecordedRuns.everything, "- id: rest", "- id: breath")
        let recording = try await RecordedRuns.run(RecordedRuns.everything)
        let replay = try ChangedReplay(recording, with: RecordedRuns.plan(text), parameters: [:])
        let divergence = try #require(replay.divergence)
        #expect(divergence.recorded.first?.text == "enters rest (pause)")
        #expect(divergence.changed.first?.text == "enters breath (pause)")
        #expect(replay.outcome == .succeeded, "\(replay.text())")
    }

    // A command that timed out is no evidence for its result with a longer timeout.
    @Test func `raising a timeout that was reached causes a divergence`() async throws {
        let hosts = FakeHosts()
        hosts.end("local act", with: [.timedOut])
        let steps = "run: { local: true, command: [local, act], effect: changes }\n    timeout: 1m"
        let replay = try await self.replay(
            hosts: hosts,
            exchanging: steps,
            for: "run: { local: true, command: [local, act], effect: changes }\n    timeout: 5m"
        )
        let divergence = try #require(replay.divergence, "\(replay.text())")
        #expect(divergence.reason?.contains("the timeout is now 5m") == true, "\(replay.text())")
        #expect(replay.gaps.first?.step == "here", "\(replay.text())")
    }

    @Test func `a gate that the recorded run did not open is a gap`() async throws {
        let gate = """
              - id: allow
                approve: { message: May we?, from: [role:sre], timeout: 15m, on_timeout: refused }
              - id: here
            """
        let replay = try await self.replay(exchanging: "  - id: here", for: gate)
        let gap = try #require(replay.gaps.first, "\(replay.text())")
        #expect(gap.step == "allow")
        #expect(gap.reason == "the recorded run requested no approval there")
    }

    // The replay does not assume that approvers stay silent for longer than the recorded gate was open.
    @Test func `a gate that stays open longer than recorded is a gap`() async throws {
        let gate = """
            runbook: asking
            title: A question
            severity: warning
            owner: us
            steps:
              - { id: allow, approve: { message: May we?, from: [role:sre], timeout: 8s, on_timeout: refused } }
            """
        let longer = try await self.replay(gate, exchanging: "timeout: 8s", for: "timeout: 30m")
        let gap = try #require(longer.gaps.first, "\(longer.text())")
        #expect(gap.step == "allow" && gap.at == .seconds(8), "\(longer.text())")
        #expect(gap.reason == "the recorded approval request was already closed")
        #expect(longer.outcome == nil)
        // Eight seconds without a vote were recorded, which covers five.
        let shorter = try await self.replay(gate, exchanging: "timeout: 8s", for: "timeout: 5s")
        #expect(shorter.gaps.isEmpty && shorter.outcome == .failed, "\(shorter.text())")
    }

    @Test func `a notice to a new channel is assumed delivered, and the assumption is listed`() async throws {
        let replay = try await self.replay(exchanging: "channels: [oncall]", for: "channels: [oncall, others]")
        #expect(replay.outcome == .succeeded, "\(replay.text())")
        #expect(replay.assumptions == ["a notification to 'others' is delivered (the recorded run sent none)"])
    }

    @Test func `the JSON output has the divergence and the gaps`() async throws {
        let replay = try await self.replay(exchanging: "command: [local, act]", for: "command: [local, deed]")
        let json = replay.json
        #expect(json["same"]?.boolValue == false)
        #expect(json["parting"]?["changed"]?.arrayValue?.first?["kind"]?.stringValue == "sent")
        #expect(json["missing"]?.arrayValue?.first?["step"]?.stringValue == "here")
        #expect(json["outcome"] == .null)
    }

    @Test(arguments: ["stdin: other", "directory: /tmp", "env: { A: b }"])
    func `a command with another execution context is a different command`(setting: String) async throws {
        let replay = try await self.replay(
            exchanging: "command: [local, act]",
            for: "command: [local, act], \(setting)"
        )
        #expect(replay.gaps.first?.wanted.hasPrefix("the result of local act (") == true && replay.outcome == nil)
    }
}
