// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunStorage
import SQLiteStorage
import Testing

@Suite struct OpeningTests {
    @Test func `commits are flushed, and the settings are read back`() async throws {
        let place = TemporaryStore()
        let store = try place.open()
        let durability = try await store.durability()
        #expect(durability == Durability(journalMode: "wal", synchronous: 2, mappedBytes: 0))
    }

    @Test func `only the owner can access the directory and its files`() async throws {
        let place = TemporaryStore()
        let store = try place.open()
        try await store.createRun(.sample("r1"))
        func mode(_ path: String) throws -> Int? {
            try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
        }
        #expect(try mode(place.directory) == 0o700)
        for name in ["selfheal.db", "selfheal.db-wal", "selfheal.db-shm", "engine.lock"] {
            #expect(try mode("\(place.directory)/\(name)") == 0o600, "\(name)")
        }
        await store.close()
    }

    @Test func `a second engine is refused with the first one's process id`() throws {
        let place = TemporaryStore()
        let store = try place.open()
        let error = #expect(throws: StoreError.self) { try place.open() }
        #expect(error?.code == .heldByAnotherEngine(pid: getpid()))
        #expect(error?.message.contains("process \(getpid())") == true)
        withExtendedLifetime(store) {}
    }

    // A stopped engine releases the directory, whatever else the process does. Between fork and exec a child holds all
    // of its parent's descriptors, which the test simulates by duplicating the lock's.
    @Test func `a child process that is starting does not keep the store locked`() async throws {
        let place = TemporaryStore()
        let store = try place.open()
        let descriptors = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").compactMap { Int32($0) }
        let lock = descriptors.first { number in
            let path = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(number)")
            return path == "\(place.directory)/engine.lock"
        }
        let copy = dup(try #require(lock))
        defer { close(copy) }
        await store.close()
        let next = try place.open()
        await next.close()
    }

    @Test func `of eight engines that start at once exactly one wins`() async throws {
        for _ in 0..<20 {
            let place = TemporaryStore()
            let winners = await withTaskGroup(of: SQLiteStore?.self) { group in
                for _ in 0..<8 {
                    group.addTask { try? place.open() }
                }
                var winners: [SQLiteStore] = []
                for await store in group {
                    if let store {
                        winners.append(store)
                    }
                }
                return winners
            }
            #expect(winners.count == 1)
        }
    }

    @Test func `every engine has a greater term than the one before it`() async throws {
        let place = TemporaryStore()
        var terms: [UInt64] = []
        for _ in 0..<3 {
            let store = try place.open()
            terms.append(store.term)
            await store.close()
        }
        #expect(terms == [1, 2, 3])
        #expect(try place.open(.readOnly).term == 3)
    }

    // A late reader gets an error instead of crashing the process. Many readers read repeatedly while the store is
    // closed, and each must eventually be refused.
    @Test func `readers of a closed store get an error`() async throws {
        let place = TemporaryStore()
        let store = try place.open()
        await withTaskGroup(of: StoreError.Code?.self) { group in
            for _ in 0..<16 {
                group.addTask {
                    do throws(StoreError) {
                        for _ in 0..<1_000_000 {
                            // The store caches settings, but not this query.
                            _ = try await store.runs(.latest(1))
                        }
                        return nil
                    } catch {
                        return error.code
                    }
                }
            }
            await store.close()
            for await code in group {
                #expect(code == .closed)
            }
        }
    }

    @Test func `a closed store refuses work and releases its lock`() async throws {
        let place = TemporaryStore()
        let store = try place.open()
        try await store.createRun(.sample("r1"))
        await store.close()
        #expect(await AppendTests.code { try await store.append([.sample("r1", 1)]) } == .closed)
        let next = try place.open()
        try await next.append([.sample("r1", 1)])
    }

    @Test func `a deallocated store releases its lock`() throws {
        let place = TemporaryStore()
        _ = try place.open()
        #expect(try place.open().term == 2)
    }

    @Test func `a reader sees what an engine wrote, while it runs and afterwards`() async throws {
        let place = TemporaryStore()
        let engine = try place.open()
        let reader = try place.open(.readOnly)
        for sequence in 1...20 as ClosedRange<Int64> {
            if sequence == 1 {
                try await engine.createRun(.sample("r1"))
            }
            try await engine.append([.sample("r1", sequence)])
            #expect(try await reader.records(of: "r1").count == Int(sequence))
        }
        #expect(await AppendTests.code { try await reader.append([.sample("r1", 21)]) } == .readOnly)
        await engine.close()
        #expect(try await reader.records(of: "r1").count == 20)
        #expect(try await place.open(.readOnly).records(of: "r1").count == 20)
    }

    @Test func `a reader neither finds nor creates a missing store`() throws {
        let place = TemporaryStore()
        let missing = #expect(throws: StoreError.self) { try place.open(.readOnly) }
        #expect(missing?.code == .noStore)
        #expect(FileManager.default.fileExists(atPath: place.directory) == false)
        try FileManager.default.createDirectory(
            atPath: place.directory,
            withIntermediateDirectories: false,
            attributes: [.posixPermissions: 0o700]
        )
        let empty = #expect(throws: StoreError.self) { try place.open(.readOnly) }
        #expect(empty?.code == .noStore)
    }

    @Test func `a newer schema is refused and left alone`() async throws {
        let place = TemporaryStore()
        await (try place.open()).close()
        try RawSQLite.execute("PRAGMA user_version = 99", at: place.database)
        for mode in [SQLiteStore.Mode.engine, .readOnly] {
            let error = #expect(throws: StoreError.self) { try place.open(mode) }
            #expect(error?.code == .schemaTooNew(found: 99, known: 6))
        }
        try RawSQLite.execute("PRAGMA user_version = 6", at: place.database)
        #expect(try place.open().term == 2)
    }

    @Test func `a file that is not a Selfheal store is refused`() throws {
        let text = TemporaryStore()
        try Self.makeDirectory(text)
        try Data("this is not a database, and long enough to show it".utf8).write(
            to: URL(fileURLWithPath: text.database)
        )
        #expect(throws: StoreError.self) { try text.open() }
        let other = TemporaryStore()
        try Self.makeDirectory(other)
        try RawSQLite.execute("CREATE TABLE photo (name TEXT)", at: other.database)
        let error = #expect(throws: StoreError.self) { try other.open() }
        #expect(error?.code == .foreignFile)
    }

    @Test func `a symlinked or shared-writable directory is refused with the fix`() throws {
        let place = TemporaryStore()
        _ = try place.open()
        let link = place.directory + "-link"
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: place.directory)
        defer { try? FileManager.default.removeItem(atPath: link) }
        for mode in [SQLiteStore.Mode.engine, .readOnly] {
            for name in [link, link + "/"] {
                let error = #expect(throws: StoreError.self) { try SQLiteStore.open(directory: name, mode: mode) }
                #expect(error?.code == .unsafeDirectory)
            }
        }
        try FileManager.default.setAttributes([.posixPermissions: 0o770], ofItemAtPath: place.directory)
        let error = #expect(throws: StoreError.self) { try place.open() }
        #expect(error?.code == .unsafeDirectory)
        #expect(error?.message.contains("chmod 700 '\(place.directory)'") == true)
    }

    @Test func `a directory that cannot be created is named`() throws {
        let place = TemporaryStore()
        let error = #expect(throws: StoreError.self) {
            try SQLiteStore.open(directory: "\(place.directory)/missing/store", mode: .engine)
        }
        #expect(error?.code == .cannotOpen)
        #expect(error?.message.contains("\(place.directory)/missing/store") == true)
        let file = #expect(throws: StoreError.self) { try SQLiteStore.open(directory: "/dev/null", mode: .engine) }
        #expect(file?.code == .unsafeDirectory)
    }

    private static func makeDirectory(_ place: TemporaryStore) throws {
        try FileManager.default.createDirectory(
            atPath: place.directory,
            withIntermediateDirectories: false,
            attributes: [.posixPermissions: 0o700]
        )
    }
}
