// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import SQLiteStorage
import Synchronization
import Testing

/// Tests the persistence of incoming alerts.
@Suite struct AlertTests {
    private static func row(_ subject: String, runbook: String = "drain", began: String = "1") -> AlertRow {
        AlertRow(runbook: runbook, subject: subject, began: began, at: 1_000, body: "{}")
    }

    @Test(arguments: Backend.all)
    func `answered alerts are listed by runbook, newest first`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let rows = [("a", 1), ("a", 2), ("b", 3), ("a", 4)].map { runbook, at in
            AlertRow(runbook: runbook, subject: "s", began: "\(at)", at: Int64(at), body: "{}")
        }
        let numbers = try await store.acceptAlerts(rows).compactMap { $0 }
        try await store.answerAlerts(Array(numbers.prefix(3)), "seen")
        #expect(try await store.answeredAlerts(of: "a", since: 0).map(\.row.at) == [2, 1])
        #expect(try await store.answeredAlerts(of: "a", since: 2).map(\.number) == [numbers[1]])
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `alerts are deduplicated, also across a restart`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let first = try await store.acceptAlerts([Self.row("a"), Self.row("b"), Self.row("a")])
        #expect(first == [1, 2, nil])
        await store.close()
        let again = try await place.open()
        let second = try await again.acceptAlerts([
            Self.row("a"), Self.row("a", runbook: "tell"), Self.row("a", began: "2"),
        ])
        #expect(second.map { $0 == nil } == [true, false, false])
        #expect(try await again.waitingAlerts().map(\.row.subject) == ["a", "b", "a", "a"])
        await again.close()
    }

    @Test(arguments: Backend.all)
    func `a delivery with an id is accepted once regardless of its content`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        func take(_ subject: String, runbook: String = "drain", from sender: String = "deploy") async throws -> Bool {
            var row = Self.row(subject, runbook: runbook, began: "key:7")
            row.delivery = sender
            return try await store.acceptAlerts([row])[0] != nil
        }
        #expect(try await take("a"))
        #expect(try await !take("a"))
        #expect(try await !take("b"))
        #expect(try await take("b", runbook: "tell"))
        #expect(try await take("b", from: "backup"))
        #expect(try await store.waitingAlerts().count == 3)
        await store.close()
    }

    // No alert is acted on twice, whatever crashes. The run and the alert's answer share one transaction, so a second
    // run for the same alert must fail and leave nothing behind.
    @Test(arguments: Backend.all)
    func `creating a run answers its alert`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let number = try #require(try await store.acceptAlerts([Self.row("a")])[0])
        try await store.createRun(.sample("r-1"), answering: number)
        #expect(try await store.waitingAlerts().isEmpty)
        #expect(try await store.alertsOfRuns().mapValues(\.subject) == ["r-1": "a"])
        let error = await #expect(throws: StoreError.self) {
            try await store.createRun(.sample("r-2"), answering: number)
        }
        #expect(error?.code == .alertAnswered)
        #expect(try await store.runs(.latest(9)).map(\.id) == ["r-1"])
        // That was a refusal and not a failure, so the store remains usable.
        try await store.createRun(.sample("r-3"))
        await store.close()
    }

    // There is one flush between an alert and its first command, and a crash keeps both or neither. The test submits
    // the run before the alert is flushed, counts the commits, and then makes one fail.
    @Test func `a run that answers an alert at once is flushed with it`() async throws {
        let place = TemporaryStore()
        let commits = Mutex(0)
        let isDiskBroken = Atomic(false)
        var faults = StoreFaults(beforeCommit: {
            commits.withLock { $0 += 1 }
            if isDiskBroken.load(ordering: .relaxed) {
                throw StoreError(.notDurable, "the disk is broken")
            }
        })
        faults.answerMilliseconds = 600_000
        let store = try place.open(faults: faults)
        let answered = await Self.take("a", in: store, answeringWith: "r-1")
        #expect(answered.isDurable)
        #expect(commits.withLock { $0 } == 1)
        isDiskBroken.store(true, ordering: .relaxed)
        let failed = await Self.take("b", in: store, answeringWith: "r-2")
        #expect(!failed.isDurable && !failed.isTaken)
        await store.close()
        let again = try place.open()
        #expect(try await again.runs(.latest(9)).map(\.id) == ["r-1"])
        #expect(try await again.alertsOfRuns().mapValues(\.subject) == ["r-1": "a"])
        #expect(try await again.waitingAlerts().isEmpty)
        await again.close()
    }

    /// Returns whether the alert became durable, and the run that answers it.
    private static func take(
        _ subject: String,
        in store: SQLiteStore,
        answeringWith run: String
    ) async -> (isTaken: Bool, isDurable: Bool) {
        let (numbers, update) = AsyncStream<Int64?>.makeStream()
        async let isDurable = self.create(run, in: store, answering: numbers)
        let taken = try? await store.acceptAlerts([self.row(subject)]) { update.yield($0[0]) }
        return (taken != nil, await isDurable)
    }

    private static func create(
        _ run: String,
        in store: SQLiteStore,
        answering numbers: AsyncStream<Int64?>
    ) async -> Bool {
        for await number in numbers {
            return (try? await store.createRun(.sample(run), answering: number)) != nil
        }
        return false
    }

    @Test(.timeLimit(.minutes(3)), arguments: Backend.all)
    func `an unanswered alert does not delay a flush`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        var faults = StoreFaults()
        faults.answerMilliseconds = 600_000
        let store = try await place.open(faults: faults)
        let numbers = try await store.acceptAlerts([Self.row("a"), Self.row("b")]) { numbers in
            Task { store.leaveUnanswered(numbers.compactMap { $0 }) }
        }
        #expect(try await store.waitingAlerts().map(\.number) == numbers)
        await store.close()
    }

    // The first of many concurrent alerts does not wait for the last. A second alert arrives before the first is
    // released, and is released only when the first is durable.
    @Test(.timeLimit(.minutes(1)))
    func `an alert does not wait for the answer to one that came later`() async throws {
        let place = TemporaryStore()
        var faults = StoreFaults()
        faults.answerMilliseconds = 600_000
        let store = try place.open(faults: faults)
        let (later, update) = AsyncStream<[Int64?]>.makeStream()
        let first = try await store.acceptAlerts([Self.row("a")]) { numbers in
            Task.immediate { _ = try await store.acceptAlerts([Self.row("b")]) { update.yield($0) } }
            store.leaveUnanswered(numbers.compactMap { $0 })
        }
        #expect(try await store.waitingAlerts().map(\.number) == first)
        for await numbers in later {
            store.leaveUnanswered(numbers.compactMap { $0 })
            break
        }
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `a duplicate run id leaves the alert unanswered`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let number = try #require(try await store.acceptAlerts([Self.row("a")])[0])
        try await store.createRun(.sample("r-1"))
        await #expect(throws: StoreError.self) { try await store.createRun(.sample("r-1"), answering: number) }
        #expect(try await store.waitingAlerts().map(\.number) == [number])
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `resolved and answered alerts stop waiting, and are eventually pruned`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let numbers = try await store.acceptAlerts([Self.row("a"), Self.row("b"), Self.row("c")]).compactMap { $0 }
        try await store.answerAlerts([numbers[0]], "refused")
        _ = try await store.resolveAlerts(
            [AlertEnd(subject: "b") { _ in true }, AlertEnd(subject: "c") { _ in false }],
            "over"
        )
        #expect(try await store.waitingAlerts().map(\.row.subject) == ["c"])
        try await store.pruneAlerts(before: 2_000)
        // A pending alert is never pruned. An answered one counts as new again.
        #expect(try await store.acceptAlerts([Self.row("a"), Self.row("c")]).map { $0 == nil } == [false, true])
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `a repeat updates a waiting alert, and replaces an expired one`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        var row = Self.row("a")
        row.isRepeated = true
        let number = try #require(try await store.acceptAlerts([row])[0])
        row.body = "[]"
        #expect(try await store.acceptAlerts([row]) == [nil])
        #expect(try await store.waitingAlerts().map(\.row.body) == ["[]"])
        #expect(try await store.hasAlerts([Self.row("b"), row]) == [false, true])
        try await store.expireAlerts([number])
        #expect(try await store.hasAlerts([row]) == [false])
        #expect(try await store.acceptAlerts([row]) != [nil])
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `a resolution is delivered once, covers late alerts, and reopens those without a start`(
        on backend: Backend
    ) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let (late, timeless) = (Self.row("a", began: "5"), Self.row("a", began: ""))
        _ = try await store.acceptAlerts([timeless, Self.row("a", began: "9")])
        var delivery = Self.row("a", runbook: "-")
        delivery.delivery = "deploy"
        let end = AlertEnd(subject: "a", known: [late], delivery: delivery, reopens: ["drain"]) { $0 < "9" }
        #expect(try await store.resolveAlerts([end, end], "over") == [true, false])
        #expect(try await store.waitingAlerts().map(\.row.began) == ["9"])
        #expect(try await store.acceptAlerts([late, timeless]).map { $0 == nil } == [true, false])
        await store.close()
    }
}
