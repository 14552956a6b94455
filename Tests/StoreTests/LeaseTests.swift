// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import PostgresStorage
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import Synchronization
import TestSupport
import Testing

@testable import Leadership

/// Tests the lease against a real PostgreSQL; `scripts/ha-lab` tests whole daemons under faults.
@Suite struct LeaseTests {
    private struct Site {
        let database: PostgresDatabase
        var table: LeaseTable { LeaseTable(self.database, timeout: .seconds(180)) }

        init() async throws {
            try await self.init(#require(try await StorePlace(.pgbouncer).database))
        }

        init(_ database: PostgresDatabase) async throws {
            self.database = database
            try await PostgresSchema.prepare(self.database)
        }

        /// Creates a store of an older schema, from before the lease had its function.
        static func older() async throws -> Site {
            let place = try await StorePlace(.pgbouncer)
            let site = try await Site(#require(place.database))
            try await place.removeDecisions()
            try await site.database.query("DROP FUNCTION selfheal_timeline")
            return site
        }

        func report(_ name: String, version: String) async throws {
            let identity = try self.election(name, version: version).identity
            _ = try await self.table.report(identity, digests: nil, duration: .seconds(600))
        }

        func election(_ name: String, version: String = "1") throws -> Election {
            var configuration = SelfhealConfiguration()
            configuration.storeDirectory = "/nonexistent/\(name)"
            configuration.highAvailability.instance = name
            configuration.highAvailability.lease = .minutes(10)
            let identity = try InstanceIdentity(daemonOf: configuration, version: version)
            return Election(configuration, as: identity, in: self.database, isDaemon: true)
        }

        /// Takes the lease whether or not it is free.
        func seize(_ name: String, isLossless: Bool = false) async throws -> LeaseGrant? {
            let identity = try self.election(name).identity
            return try await self.table.acquire(
                after: self.table.read(),
                as: identity,
                duration: .seconds(1),
                isLossless: isLossless
            )
        }
    }

    @Test func `one process has the lease, and the next one gets a higher term after its release`() async throws {
        let site = try await Site()
        let first = try await site.election("a").claim { _ in }
        let refusal = await #expect(throws: StoreError.self) { _ = try await site.election("b").claim { _ in } }
        #expect(refusal?.code == .heldByAnotherEngine(pid: nil))
        await first.release()
        let second = try await site.election("b").claim { _ in }
        #expect(second.grant.term == first.grant.term + 1)
        await second.release()
    }

    @Test func `only a live older daemon in another place delays a migration`() async throws {
        let site = try await Site.older()
        for (name, version) in [("a", "0.5.0"), ("old", "0.5.0"), ("new", "0.10.0")] {
            try await site.report(name, version: version)
        }
        let refusal = await #expect(throws: StoreError.self) { _ = try await site.election("a").claim { _ in } }
        #expect(refusal?.message.hasSuffix("stop or upgrade old (version 0.5.0)") == true)
        #expect(try await site.table.read().term == 0)
        try await site.database.query(
            "UPDATE selfheal_instances SET seen_at = now() - interval '1 day' WHERE id = 'old'"
        )
        let lease = try await site.election("a").claim { _ in }
        #expect(
            await AppendTests.code { _ = try await PostgresStore.open(site.database, term: lease.grant.term) }
                == refusal?.code
        )
        try await lease.migrateStore()
        try await PostgresStore.open(site.database, term: lease.grant.term).setSetting("key", to: "value")
        await lease.release()
    }

    @Test func `a migration stops if an older daemon has started, or has taken the lease, during the backup`()
        async throws
    {
        let site = try await Site.older()
        let lease = try await site.election("a").claim { _ in }
        try await site.report("old", version: "0.5.0")
        #expect(await AppendTests.code { try await lease.migrateStore() } == .schemaTooOld(found: 1, known: 2))
        try await site.database.query("DELETE FROM selfheal_instances WHERE id = 'old'")
        while try await site.seize("b") == nil {}
        #expect(await AppendTests.code { try await lease.migrateStore() } == .rejected(sqlState: "SH001"))
        #expect(try await site.table.read().schema == 1)
        await lease.release()
    }

    @Test func `of several that saw the same free lease, one wins`() async throws {
        let site = try await Site()
        let (table, state) = (site.table, try await site.table.read())
        let winners = try await withThrowingTaskGroup(of: Bool.self) { group in
            for identity in try ["a", "b", "c", "d"].map({ try site.election($0).identity }) {
                group.addTask { try await table.acquire(after: state, as: identity, duration: .seconds(1)) != nil }
            }
            return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
        }
        #expect(winners == 1)
        #expect(try await table.read().term == state.term + 1)
    }

    @Test func `a holder learns at its next renewal that the lease was taken`() async throws {
        let site = try await Site()
        let (ends, continuation) = AsyncStream<Lease.End>.makeStream()
        let lease = try await site.election("a").claim { continuation.yield($0) }
        while try await site.seize("b") == nil {}
        #expect(await ends.first { _ in true } == .revoked)
        await lease.release()
        #expect(try await site.table.read().isHeld)
    }

    @Test func `a holder sends nothing once it has begun to free the lease`() async throws {
        let site = try await Site()
        let ends = Mutex<[Lease.End]>([])
        let lease = try await site.election("a").claim { end in ends.withLock { $0.append(end) } }
        lease.enforce()
        #expect(ends.withLock { $0 }.isEmpty)
        try await site.table.requestStepDown(of: "a")
        try await waitUntil("the lease is free") { try await !site.table.read().isHeld }
        lease.enforce()
        #expect(ends.withLock { $0.first } == .steppedDown)
        await lease.release()
        lease.enforce()
        #expect(ends.withLock { $0 }.contains(.released))
    }

    @Test(arguments: [true, false])
    func `after a promotion the term jumps, and a possible loss stays marked`(wasSynchronous: Bool) async throws {
        let site = try await Site()
        let old = try #require(try await site.seize("a"))
        let sql = "UPDATE selfheal_lease SET timeline = timeline + 1, is_synchronous = $1::boolean"
        try await site.database.query(sql, ["\(wasSynchronous)"])
        let promoted = try #require(try await site.seize("b"))
        #expect(promoted.term >= old.term + 1_000_000)
        #expect(promoted.mayHaveLostCommits == !wasSynchronous)
        #expect(try await site.seize("c")?.mayHaveLostCommits == !wasSynchronous)
    }

    @Test(arguments: [false, true])
    func `without the WAL functions, another server fences the holder, and may have lost commits`(
        isLossless: Bool
    ) async throws {
        let database = try #require(try await StorePlace(.postgres).database)
        #expect(try await PostgresTimeline.refusal(by: database) == nil)
        try await database.query("ALTER FUNCTION pg_catalog.pg_current_wal_lsn() RENAME TO hidden_lsn")
        #expect(try await PostgresTimeline.refusal(by: database) != nil)
        let site = try await Site(database)
        let old = try #require(try await site.seize("a"))
        let write = "SELECT * FROM selfheal_write(\(old.term), '[]')"
        #expect(try await database.query(write).isEmpty)
        try await database.query("UPDATE selfheal_lease SET timeline = timeline + 1, is_synchronous = false")
        let refusal = await #expect(throws: StoreError.self) { try await database.query(write) }
        #expect(refusal?.code == .rejected(sqlState: "SH001"))
        let next = try #require(try await site.seize("b", isLossless: isLossless))
        #expect(next.term >= old.term + 1_000_000 && next.mayHaveLostCommits == !isLossless && !next.detectsPromotions)
    }

    /// Each character is one check at an interval of 10 seconds, and `x` means that there was no leader.
    @Test(arguments: [
        ("xxxx", false), ("xxxxx", true), ("xx.xxx", true), ("xxxx.xx", false), ("xxxxx.", false),
        ("xx..............................xxx", false),
    ])
    func `a standby needs enough recent failed checks, with the latest in a row`(checks: String, isLost: Bool) {
        var watch = StandbyWatch(TakeoverSettings(), every: .seconds(10))
        for (index, check) in checks.enumerated() {
            watch.record(hasLeader: check == ".", at: .seconds(index * 10))
            watch.record(hasLeader: check == ".", at: .seconds(index * 10 + 5))
        }
        #expect(watch.isPrimaryLost == isLost)
        #expect(!watch.mayTakeOver)
    }

    @Test func `the timeout suffices without enough checks`() {
        var settings = TakeoverSettings()
        settings.isAutomatic = true
        var watch = StandbyWatch(settings, every: .minutes(60))
        watch.record(hasLeader: false, at: .zero)
        watch.record(hasLeader: false, at: .seconds(299))
        #expect(!watch.mayTakeOver)
        watch.record(hasLeader: false, at: .seconds(300))
        #expect(watch.mayTakeOver)
    }
}
