// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunPlan
import Synchronization
import TestSupport
import Testing

@testable import LiveProbes

@Suite struct StoredHistoriesTests {
    private final class Store: Sendable {
        struct Failure: Error {}

        let values = Mutex<[String: QuorumHistory]>([:])
        let isDown = Atomic(false)

        var histories: StoredHistories<QuorumHistory> {
            StoredHistories(
                startingWith: QuorumHistory(),
                load: { key in try self.access { $0[key] } },
                save: { key, history in try self.access { $0[key] = history } }
            )
        }

        private func access<Value: Sendable>(_ body: (inout [String: QuorumHistory]) -> Value) throws -> Value {
            guard !self.isDown.load(ordering: .relaxed) else {
                throw Failure()
            }
            return self.values.withLock { body(&$0) }
        }
    }

    private static let seen = QuorumHistory(committed: .transaction(zxid: 7))

    @Test func `a history that could not be written is written later, and the next process has it`() async throws {
        let store = Store()
        let first = store.histories
        _ = await first.update("prod", stores: false) { $0 = Self.seen }
        store.isDown.store(true, ordering: .relaxed)
        #expect(await first.update("prod", stores: true) { _ in } == Self.seen)
        store.isDown.store(false, ordering: .relaxed)
        try await waitUntil("the write") {
            _ = await first.update("prod", stores: true) { _ in }
            return store.values.withLock { $0["prod"] } == Self.seen
        }
        #expect(await store.histories.update("prod", stores: false) { _ in } == Self.seen)
    }

    @Test func `a history that could not be read is not taken for an empty one`() async {
        let store = Store()
        store.values.withLock { $0["prod"] = Self.seen }
        let histories = store.histories
        store.isDown.store(true, ordering: .relaxed)
        #expect(await histories.update("prod", stores: true) { _ in }.committed == nil)
        store.isDown.store(false, ordering: .relaxed)
        #expect(await histories.update("prod", stores: true) { _ in } == Self.seen)
    }
}
