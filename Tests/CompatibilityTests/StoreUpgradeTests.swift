// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import GRDB
import PostgresStorage
import RunStorage
import RunVocabulary
import SQLiteStorage
import ServerFixtures
import TestSupport
import Testing

/// Only a program that takes a released store migrates it, and only after a backup that the release can restore.
@Suite struct StoreUpgradeTests {
    /// Runs the commands that only read.
    private static func read(_ fixture: ReleasedStore, _ options: [String] = []) async throws {
        let commands = [
            ["runs"], ["show", try fixture.run], ["audit", "export"], ["notify", "queue"],
            ["backup", "create", "--to", "\(fixture.directory)/manual"],
        ]
        for words in commands + (options.isEmpty ? [] : [["cluster", "status"]]) {
            let outcome = try await fixture.start(words + options).end()
            #expect(outcome.status < 2 && !outcome.output.isEmpty, "\(words): \(outcome)")
        }
        #expect(try Self.schemas(ofBackupsIn: "\(fixture.directory)/manual") == [5])
    }

    /// Returns the `user_version` in the header of the database in each unencrypted backup.
    private static func schemas(ofBackupsIn directory: String) throws -> [UInt8] {
        try FileManager.default.contentsOfDirectory(atPath: directory).map { name in
            let bytes = try Data(contentsOf: URL(filePath: "\(directory)/\(name)"))
            return bytes[try #require(bytes.range(of: Data("SQLite format 3\0".utf8))).lowerBound + 63]
        }
    }

    @Test func `a SQLite store is migrated only after its backup`() async throws {
        let fixture = try await ReleasedStore("sqlite_daemon", of: .sixth)
        let (store, backups) = ("\(fixture.directory)/store", "\(fixture.directory)/store/before-schema-6")
        try await Self.read(fixture)
        let runs = try await fixture.selfheal("runs", "--format", "json").output

        _ = try Selfheal.write("", "before-schema-6", in: store)
        let refused = try await fixture.selfheal("freeze", "--because", "upgrade", status: 3).complaint
        #expect(refused.contains("was not migrated") && refused.contains(backups))
        #expect(try StoreFile.olderSchema(in: store) == 5)
        try FileManager.default.removeItem(atPath: backups)

        let said = try await fixture.selfheal("freeze", "--because", "upgrade").complaint
        let backup = String(try #require(said.firstMatch(of: /\/\S+\.backup/)).output)
        #expect(try StoreFile.olderSchema(in: store) == nil)
        #expect(try Self.schemas(ofBackupsIn: backups) == [5])
        #expect(try FileManager.default.attributesOfItem(atPath: backup)[.posixPermissions] as? Int == 0o600)
        // The killed daemon had left these runs in the write-ahead log.
        try await fixture.selfheal("restore", backup)
        let restored = try await fixture.selfheal("runs", "--format", "json").output
        #expect(try JSON(parsing: runs).differences(in: JSON(parsing: restored), at: "runs") == [])
    }

    @Test func `a long history is added to the backup after the daemon has started`() async throws {
        let fixture = try await ReleasedStore("sqlite_daemon", of: .sixth)
        let (store, backups) = ("\(fixture.directory)/store", "\(fixture.directory)/store/before-schema-6")
        // The number of the newest run is the length of the history.
        try await DatabaseQueue(path: "\(store)/selfheal.db").write { database in
            try database.execute(sql: "PRAGMA defer_foreign_keys = ON; UPDATE run SET number = number + 1000")
            try database.execute(sql: "UPDATE run_text SET run = run + 1000; UPDATE record SET run = run + 1000")
        }
        let runs = try await fixture.selfheal("runs", "--format", "json").output

        let daemon = try fixture.start(["serve"])
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("'migration_backup' will name")
        try await daemon.writes("to undo the migration of the store")
        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        #expect(try Self.schemas(ofBackupsIn: backups) == [5])

        let name = try #require(try FileManager.default.contentsOfDirectory(atPath: backups).first)
        try await fixture.selfheal("restore", "\(backups)/\(name)")
        let restored = try await fixture.selfheal("runs", "--format", "json").output
        #expect(try JSON(parsing: runs).differences(in: JSON(parsing: restored), at: "runs") == [])
        let export = try Selfheal.write(
            try await fixture.selfheal("audit", "export").output,
            "export",
            in: fixture.directory
        )
        let key = try fixture.reportedText("audit.key").trimmingCharacters(in: .newlines)
        try await fixture.selfheal("audit", "verify", export, "--key", key)
    }

    @Test func `a PostgreSQL store is migrated once the older daemons are gone`() async throws {
        let fixture = try await ReleasedStore("postgres_daemon", of: .sixth)
        let server = try await PostgresServer(password: "fixture")
        defer { server.stop() }
        try await server.start()
        let dump = try fixture.reportedText("dump.sql").split(separator: "\n", omittingEmptySubsequences: false)
        try await server.execute(dump.filter { !$0.hasPrefix("\\") }.joined(separator: "\n"))
        let url = "postgres://postgres:fixture@127.0.0.1:\(server.port)/postgres"
        let (database, options) = (try PostgresDatabase(url: Secret(url)), ["--set", "store.postgres=\(url)"])
        try await database.transaction([
            ("UPDATE selfheal_lease SET token = NULL", []),
            ("UPDATE selfheal_instances SET id = 'west', place = '', seen_at = now(), duration_ms = 3600000", []),
        ])
        let before = try await database.query("SELECT * FROM selfheal_store")
        try await Self.read(fixture, options)

        let advice = "stop or upgrade west (version 0.5.0)"
        let refused = try await fixture.start(["freeze", "--because", "upgrade"] + options).end()
        #expect(refused.status == 3 && refused.complaint.contains(advice), "\(refused)")
        let daemon = try fixture.start(["serve"] + options)
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes(advice)
        #expect(try await database.query("SELECT * FROM selfheal_store") == before)

        try await database.query("UPDATE selfheal_instances SET duration_ms = 0 WHERE id = 'west'")
        try await daemon.writes("is the leader, with term")
        #expect(try await PostgresStore.open(database, term: nil).schema == PostgresSchema.version)
        #expect(try Self.schemas(ofBackupsIn: "\(fixture.directory)/store/before-schema-2") == [5])
    }
}
