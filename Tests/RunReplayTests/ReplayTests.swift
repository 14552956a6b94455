// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunReplay
import RunTestSupport
import RunVocabulary
import Testing

/// Tests replays of runs that the executor recorded.
@Suite struct ReplayTests {
    // Replay reaches the same decisions as the live run. The test uses the executor's journals of complete runs, runs
    // resumed after a crash at every record, and cancelled runs.
    @Test func `a replay makes the same decisions at every record`() async throws {
        let recording = try await RecordedRuns.run(RecordedRuns.everything)
        let replay = Replay(recording)
        #expect(replay.isSame, "\(replay.verdict)")
        #expect(replay.steps.map(\.record) == Array(1...recording.events.count))
        #expect(replay.machine.outcome == .succeeded)
        let count = recording.events.count
        #expect(replay.text().contains("the same decisions in all \(count) records; the run ends as succeeded"))
        #expect(replay.text().contains("n1: answered = true"), "\(replay.text())")
        #expect(replay.text().contains("→ sends start app to n2"), "\(replay.text())")
    }

    @Test func `a run resumed after a crash at any record replays identically`() async throws {
        let count = try await RecordedRuns.run(RecordedRuns.everything).events.count
        for record in 1...count {
            let recording = try await RecordedRuns.run(RecordedRuns.everything, crashAfter: record)
            let replay = Replay(recording)
            #expect(replay.isSame, "crash after \(record): \(replay.verdict)")
        }
    }

    @Test func `an unfinished run is reported as such, and matches so far`() async throws {
        var recording = try await RecordedRuns.run(RecordedRuns.everything)
        recording.events = Array(recording.events.prefix(5))
        recording.outcome = nil
        let replay = Replay(recording)
        #expect(replay.isSame)
        #expect(!replay.isWhole)
        #expect(replay.verdict.contains("still in progress, at begin"), "\(replay.verdict)")
    }

    // A record that does not follow from the decisions is reported. The test removes or replaces each record that
    // answers a request.
    @Test func `a missing record is detected at the next one`() async throws {
        let whole = try await RecordedRuns.run(RecordedRuns.everything)
        for index in whole.events.indices.dropLast() {
            var recording = whole
            recording.events.remove(at: index)
            let replay = Replay(recording)
            let first = try #require(replay.differences.first, "without record \(index + 1) nothing is noticed")
            #expect(first.record >= index + 1, "without record \(index + 1): \(replay.verdict)")
        }
    }

    @Test func `a changed response leads to different decisions, and the record is named`() async throws {
        var recording = try await RecordedRuns.run(RecordedRuns.everything)
        let index = try #require(recording.events.firstIndex { if case .ended = $0 { true } else { false } })
        guard case .ended(let effect, _, let at) = recording.events[index] else {
            return
        }
        recording.events[index] = .ended(effect, CommandReport(.exited(status: 1)), at: at)
        let replay = Replay(recording)
        #expect(!replay.isSame)
        #expect(replay.verdict.contains("a different decision at record \(index + 2)"), "\(replay.verdict)")
    }

    @Test func `a stored outcome that differs from the replay's is a difference`() async throws {
        var recording = try await RecordedRuns.run(RecordedRuns.everything)
        recording.outcome = "failed"
        #expect(Replay(recording).verdict.contains("the recorded outcome is failed, but the replay's is succeeded"))
    }

    @Test func `the JSON output has every record with its body and its decisions`() async throws {
        let recording = try await RecordedRuns.run(RecordedRuns.everything)
        let json = Replay(recording).json
        let steps = try #require(json["steps"]?.arrayValue)
        #expect(steps.count == recording.events.count)
        #expect(steps.first?["kind"]?.stringValue == "run.started")
        #expect(steps.first?["decisions"]?.arrayValue?.isEmpty == false)
        #expect(json["same"]?.boolValue == true)
    }
}
