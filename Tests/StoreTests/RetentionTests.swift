// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import SQLiteStorage
import Synchronization
import Testing

private struct PowerFailure: Error {}

/// Tests that old runs are pruned correctly, wherever the engine crashes during pruning.
@Suite struct RetentionTests {
    /// The number of records in the large run, which is more than three slices delete.
    private static let many = Int64(650)

    /// Returns a store with five runs.
    ///
    /// All but the last have ended, 1,000 milliseconds apart.
    private static func filled(_ backend: Backend) async throws -> StorePlace {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        for number in 1...5 {
            try await store.createRun(.sample("run-\(number)"))
            let count = number == 2 ? Self.many : 3
            var next = Int64(1)
            while next <= count {
                let last = min(count, next + 499)
                try await store.append((next...last).map { .sample("run-\(number)", $0) })
                next = last + 1
            }
            if number < 5 {
                let end = RunUpdate(
                    run: "run-\(number)",
                    state: "ended",
                    outcome: "succeeded",
                    updatedAt: Int64(number) * 1_000
                )
                try await store.append([], runUpdate: end)
            }
        }
        await store.close()
        return place
    }

    private static func sweep(_ store: any QueuedStore, _ rule: RetentionPolicy) async throws -> [String] {
        var gone: [String] = []
        while true {
            let slice = try await store.pruneSomeRuns(rule)
            gone += slice.forgotten
            if slice.isDone {
                return gone
            }
        }
    }

    @Test(
        arguments: Backend.all,
        [
            (RetentionPolicy(endedBefore: 10_000, olderThan: 2_500), ["run-1", "run-2"]),
            (RetentionPolicy(endedBefore: 2_000, olderThan: 10_000), ["run-1"]),
            (RetentionPolicy(endedBefore: 10_000, keeping: 2), ["run-1", "run-2", "run-3"]),
            (RetentionPolicy(endedBefore: 3_000, keeping: 0), ["run-1", "run-2"]),
            (RetentionPolicy(endedBefore: 10_000, olderThan: 10_000), ["run-1", "run-2", "run-3", "run-4"]),
            (
                RetentionPolicy(endedBefore: 10_000, olderThan: 3_500, keeping: 2, sparing: ["run-1", "run-3"]),
                ["run-2"]
            ),
            (RetentionPolicy(endedBefore: 10_000), []), (RetentionPolicy(endedBefore: 10_000, keeping: 9), []),
        ]
    )
    func `old and excess runs are pruned, and unfinished runs are kept`(
        on backend: Backend,
        example: (RetentionPolicy, [String])
    ) async throws {
        let (rule, expected) = example
        let place = try await Self.filled(backend)
        let store = try await place.open()
        #expect(try await Self.sweep(store, rule) == expected)
        let left = (1...5).map { "run-\($0)" }.filter { !expected.contains($0) }
        #expect(try await store.runs(.latest(10)).map(\.id) == left.reversed())
        for run in left {
            #expect(try await store.records(of: run).count == (run == "run-2" ? Int(Self.many) : 3))
            #expect(try await store.endOfPrunedRun(run) == nil)
        }
        for run in expected {
            #expect(await AppendTests.code { _ = try await store.run(run) } == .unknownRun(run))
            let number = Int64(run.dropFirst(4)) ?? 0
            #expect(try await store.endOfPrunedRun(run) == number * 1_000)
        }
        // Reusing a run number does not bring back old records.
        try await store.createRun(.sample("later"))
        #expect(try await store.records(of: "later").isEmpty)
        await store.close()
    }

    // After a crash at any point, a run is either complete or invisible, and the next sweep continues. The test fails
    // each of the sweep's transactions in a separate store, and reopens it.
    @Test(arguments: Backend.all)
    func `a crash during pruning leaves the store consistent`(on backend: Backend) async throws {
        let rule = RetentionPolicy(endedBefore: 10_000, olderThan: 2_500)
        var cut = 0
        while true {
            let place = try await Self.filled(backend)
            let left = Mutex(cut)
            let faults = StoreFaults(beforeCommit: {
                let isNow = left.withLock { left in
                    left -= 1
                    return left < 0
                }
                if isNow {
                    throw PowerFailure()
                }
            })
            let store = try await place.open(faults: faults)
            let isWhole = (try? await Self.sweep(store, rule)) != nil
            await store.close()
            let reader = try await place.open(.readOnly)
            for run in try await reader.runs(.latest(10)) {
                #expect(try await reader.records(of: run.id).count == Int(run.recordCount), "cut at \(cut)")
                _ = try await reader.run(run.id)
            }
            await reader.close()
            let next = try await place.open()
            _ = try await Self.sweep(next, rule)
            #expect(try await next.runs(.latest(10)).map(\.id) == ["run-5", "run-4", "run-3"], "cut at \(cut)")
            #expect(try await next.endOfPrunedRun("run-2") == 2_000)
            await next.close()
            if isWhole {
                break
            }
            cut += 1
        }
        // One for the first run, four for the large one, one for old tombstones.
        #expect(cut == 6)
    }

    @Test(arguments: Backend.all)
    func `an inventory is stored once, and pruned with its last run`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let inventories = ["old", "new"].map { SharedText(digest: "sha256:\($0)", body: #"{"nodes":["\#($0)"]}"#) }
        for (run, inventory) in [("r-1", inventories[0]), ("r-2", inventories[0]), ("r-3", inventories[1])] {
            var row = RunRow.sample(run, state: "ended", outcome: "succeeded")
            row.inventory = inventory
            try await store.createRun(row)
            #expect(try await store.run(run) == row)
        }
        for (kept, texts) in [(3, 2), (2, 2), (1, 1), (0, 0)] {
            _ = try await Self.sweep(store, RetentionPolicy(endedBefore: 10_000, keeping: kept))
            #expect(try await store.runs(.latest(9)).count == kept)
            #expect(try await place.contents()["shared_text"]?.count == texts)
        }
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `a tombstone is pruned when it can no longer be needed`(on backend: Backend) async throws {
        let place = try await Self.filled(backend)
        let store = try await place.open()
        _ = try await Self.sweep(store, RetentionPolicy(endedBefore: 10_000, olderThan: 2_500))
        let year: Int64 = 400 * 86_400_000
        _ = try await Self.sweep(store, RetentionPolicy(endedBefore: year + 1_500, olderThan: 0))
        #expect(try await store.endOfPrunedRun("run-1") == nil)
        #expect(try await store.endOfPrunedRun("run-2") == 2_000)
        try await store.setSetting("freeze", to: "on")
        #expect(try await store.setting("freeze") == "on")
        await store.close()
    }
}
