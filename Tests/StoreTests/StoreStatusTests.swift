// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunStorage
import SQLiteStorage
import Testing

@Suite struct StoreStatusTests {
    @Test func `the location of a missing store is checked without creating anything`() async {
        let store = TemporaryStore()
        let outlook = await StoreStatus.of(directory: "\(store.directory)/deep/er")
        let nearest = URL(fileURLWithPath: store.directory).deletingLastPathComponent().path
        #expect(outlook.state == .missing(nearest: nearest, isWritable: true))
        #expect(outlook.engine == nil)
        #expect(outlook.freeBytes ?? 0 > 0)
        #expect(!FileManager.default.fileExists(atPath: store.directory))
    }

    @Test func `a file in the store's path makes the location unusable`() async throws {
        let file = NSTemporaryDirectory() + "selfheal-file-\(UUID().uuidString)"
        try Data().write(to: URL(fileURLWithPath: file))
        defer { try? FileManager.default.removeItem(atPath: file) }
        #expect(await StoreStatus.of(directory: "\(file)/store").state == .missing(nearest: file, isWritable: false))
    }

    @Test func `the engine's process is seen without touching its lock`() async throws {
        let temporary = TemporaryStore()
        let store = try temporary.open()
        try await store.createRun(.sample("r1"))
        try await store.createRun(.sample("r2", state: "succeeded", outcome: "succeeded"))
        let outlook = await StoreStatus.of(directory: temporary.directory)
        #expect(outlook.engine == getpid())
        #expect(outlook.state == .there(schema: 6, runs: 2, unfinished: 1))
        await store.close()
        #expect(await StoreStatus.of(directory: temporary.directory).engine == nil)
    }

    @Test func `a store that others may write in is refused with its reason`() async throws {
        let temporary = TemporaryStore()
        await (try temporary.open()).close()
        try FileManager.default.setAttributes([.posixPermissions: 0o777], ofItemAtPath: temporary.directory)
        guard case .refused(let error) = await StoreStatus.of(directory: temporary.directory).state else {
            Issue.record("it is refused")
            return
        }
        #expect(error.code == .unsafeDirectory)
    }

    @Test func `the library reports its version`() {
        #expect(SQLiteStore.libraryVersion.hasPrefix("3."))
    }
}
