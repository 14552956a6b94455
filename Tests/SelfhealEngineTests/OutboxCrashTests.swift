// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunStorage
import RunTestSupport
import RunVocabulary
import SQLiteStorage
import SelfhealEngine
import Synchronization
import Testing

/// Tests the delivery loop with a real store, in virtual time.
@Suite(.timeLimit(.minutes(10))) struct OutboxCrashTests {
    /// A receiver that can be down, and that can accept a message without its answer ever arriving.
    private final class Receiver: Sendable {
        struct State {
            var received: [OutboxMessage] = []
            var refusals = 0
            var isDown = false
            var losesNextAnswer = false
        }

        let state = Mutex(State())
        let lostAnswers = AsyncStream.makeStream(of: Void.self)
        let refusals = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

        func receive(_ row: OutboxRow) async -> DeliveryAttempt {
            let (isDown, isLost) = self.state.withLock { state in
                if state.isDown {
                    state.refusals += 1
                } else {
                    state.received.append(row.message)
                }
                defer { state.losesNextAnswer = false }
                return (state.isDown, state.losesNextAnswer)
            }
            if isDown {
                self.refusals.continuation.yield()
            }
            if isLost {
                self.lostAnswers.continuation.yield()
                try? await Task.sleep(for: .seconds(3_600))
            }
            return DeliveryAttempt(isDown ? .failed("connection refused") : .accepted)
        }
    }

    private static func row(_ number: Int, at moment: Instant) -> OutboxRow {
        let message = OutboxMessage(
            id: "n\(number)",
            incident: "run-\(number % 50)",
            runbook: "heal",
            title: "Heal",
            severity: number % 3 == 0 ? .critical : .info,
            text: "\(number)",
            at: moment
        )
        return OutboxRow(message, to: "hook", origin: .daemon)
    }

    private static func start(_ store: SQLiteStore, _ clock: ManualClock, _ receiver: Receiver) -> OutboxDispatcher {
        let channels = OutboxDispatcher.Channels(policies: ["hook": ChannelPolicy()]) { row, _ in
            await receiver.receive(row)
        }
        let outbox = OutboxDispatcher(store: store, clock: clock, channels: channels)
        outbox.start()
        return outbox
    }

    // Each of 20 daemons lives for 30 seconds and stores 50 notifications. It is killed during an attempt, with
    // nothing recorded after that. The receiver is down from 150 to 450 seconds.
    @Test func `1,000 notifications survive a five-minute outage and 20 kills, and duplicates keep their id`()
        async throws
    {
        let (fixture, clock, receiver) = (Fixture(), ManualClock(), Receiver())
        var lostAnswers = receiver.lostAnswers.stream.makeAsyncIterator()
        var refusals = receiver.refusals.stream.makeAsyncIterator()
        for life in 0..<20 {
            let isDown = (5..<15).contains(life)
            receiver.state.withLock { $0.isDown = isDown }
            let store = try SQLiteStore.open(directory: fixture.directory, mode: .engine)
            let outbox = Self.start(store, clock, receiver)
            for batch in 0..<5 {
                clock.advance(by: .seconds(6))
                receiver.state.withLock { $0.losesNextAnswer = batch == 4 }
                let first = life * 50 + batch * 10
                await outbox.submit(OutboxChanges(added: (first..<first + 10).map { Self.row($0, at: clock.now) }))
                if batch < 4, isDown {
                    await refusals.next()
                } else if batch < 4 {
                    await outbox.drain(within: .minutes(1))
                }
            }
            await lostAnswers.next()
            await outbox.stop()?.value
            await store.close()
            receiver.state.withLock { $0.losesNextAnswer = false }
        }
        let store = try SQLiteStore.open(directory: fixture.directory, mode: .engine)
        let outbox = Self.start(store, clock, receiver)
        while try await store.outboxCounts(at: clock.now, expiredSince: clock.now)["hook"] != nil {
            clock.advance(by: .seconds(1))
            await outbox.drain(within: .minutes(1))
        }
        await outbox.stop()?.value
        #expect(try await store.outbox(.latest).count { $0.state == .delivered } == 1_000)
        await store.close()

        let (received, refused) = receiver.state.withLock { ($0.received, $0.refusals) }
        let copies = Dictionary(grouping: received, by: \.text)
        #expect(Set(copies.keys) == Set((0..<1_000).map { "\($0)" }))
        #expect(
            copies.allSatisfy { text, messages in messages.allSatisfy { $0.id == "n\(text)" && $0 == messages[0] } }
        )
        // Each of the ten kills outside the outage repeats between one and four attempts.
        #expect((1_010...1_040).contains(received.count) && refused >= 40)
        for messages in Dictionary(grouping: received, by: \.incident).values {
            let numbers = messages.compactMap { Int($0.text) }
            #expect(numbers == numbers.sorted())
        }
    }

    @Test func `a notice is sent directly if the store has failed`() async throws {
        struct DiskFull: Error {}
        let (fixture, clock, receiver) = (Fixture(), ManualClock(), Receiver())
        let faults = StoreFaults(beforeCommit: { throw DiskFull() })
        let store = try SQLiteStore.open(directory: fixture.directory, mode: .engine, faults: faults)
        let outbox = Self.start(store, clock, receiver)
        await outbox.submit(OutboxChanges(added: [Self.row(1, at: clock.now)]))
        await outbox.drain(within: .minutes(1))
        #expect(store.fault != nil)
        #expect(receiver.state.withLock { $0.received.map(\.id) } == ["n1"])
        await outbox.stop()?.value
        await store.close()
    }
}
