// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import Synchronization

@testable import Notifications

extension Notice {
    /// Returns a notice as a run would create it, dated 21 November 2026, 03:14:15.926.
    static func sample(
        id: String = "r-7/notify/1",
        title: String = "Restore a quorum",
        message: String = "Two of three members are down.",
        facts: [Fact] = [Fact("leader", "zk2")]
    ) -> Notice {
        Notice(
            id: id,
            run: "r-7",
            runbook: "zookeeper_quorum_loss",
            title: title,
            severity: .critical,
            message: message,
            step: "hand_over",
            facts: facts,
            unixMilliseconds: 1_795_230_855_926
        )
    }
}

/// A clock whose sleeps return immediately, and which advances only by sleeping.
final class ImmediateClock: Clock, Sendable {
    struct Instant: InstantProtocol {
        var offset: Duration

        func advanced(by duration: Duration) -> Instant { Instant(offset: self.offset + duration) }

        func duration(to other: Instant) -> Duration { other.offset - self.offset }

        static func < (left: Instant, right: Instant) -> Bool { left.offset < right.offset }
    }

    private struct State {
        var now = Instant(offset: .zero)
        var sleeps: [Duration] = []
    }

    private let state = Mutex(State())

    var now: Instant { self.state.withLock { $0.now } }
    var sleeps: [Duration] { self.state.withLock { $0.sleeps } }
    var minimumResolution: Duration { .nanoseconds(1) }

    func advance(by duration: Duration) {
        self.state.withLock { $0.now = $0.now.advanced(by: duration) }
    }

    func sleep(until deadline: Instant, tolerance: Duration?) async throws {
        try Task.checkCancellation()
        self.state.withLock { state in
            state.sleeps.append(state.now.duration(to: deadline))
            state.now = max(state.now, deadline)
        }
    }
}

/// A channel that returns scripted answers and records its calls.
final class ListedChannel: Channel {
    typealias Answer = Result<String?, ChannelFailure>

    private struct State {
        var answers: [Answer]
        var timeouts: [Duration] = []
    }

    private let state: Mutex<State>
    private let beforeAnswer: @Sendable () async -> Void

    let interval: Duration

    init(_ answers: [Answer], interval: Duration = .zero, beforeAnswer: @escaping @Sendable () async -> Void = {}) {
        self.state = Mutex(State(answers: answers))
        self.interval = interval
        self.beforeAnswer = beforeAnswer
    }

    var timeouts: [Duration] { self.state.withLock { $0.timeouts } }

    func send(_ notice: Notice, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt {
        let answer = self.state.withLock { state in
            state.timeouts.append(timeout)
            return state.answers.isEmpty ? .success(nil) : state.answers.removeFirst()
        }
        await self.beforeAnswer()
        return (try answer.get(), nil)
    }

    func check(timeout: Duration) async -> ChannelCheck { .undetermined("a listed channel has no receiver") }
}

/// Calls the body with a libcurl driver and a temporary directory, and cleans up both.
func withWorld(_ body: (_ transfer: CurlTransfer, _ directory: String) async throws -> Void) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "selfheal-\(UUID().uuidString)").path
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let transfer = CurlTransfer()
    do {
        try await body(transfer, directory)
        await transfer.shutdown()
    } catch {
        await transfer.shutdown()
        throw error
    }
}
