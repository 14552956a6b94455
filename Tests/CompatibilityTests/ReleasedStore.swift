// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import Foundation
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealEngine
import ServerFixtures
import TestSupport
import Testing

/// A temporary copy of a store that a released commit wrote.
///
/// `Fixtures/README.md` describes the stores.
final class ReleasedStore: Sendable {
    enum Release: String, CaseIterable {
        case first = "16be4cd"
        case second = "0e9e6711"
        case third = "5a0b4fb5"
        case fourth = "9406f5c0"
        case fifth = "7795d37f"
        case sixth = "646b9a0a"

        var fixtures: String { "\(Selfheal.repository)/Tests/CompatibilityTests/Fixtures/\(self.rawValue)" }
    }

    /// The stores that contain a run, except those of a daemon, which have their own suites.
    static func withRuns() throws -> [(String, Release)] {
        try Release.allCases.flatMap { release in
            let files = try FileManager.default.contentsOfDirectory(atPath: "\(release.fixtures)/stores")
            let names: [String] = files.sorted().map { $0.replacing(".tar.gz", with: "") }
            return names.filter { $0 != "frozen" && !$0.hasSuffix("_daemon") }.map { ($0, release) }
        }
    }

    let fixtures: String
    let directory = "/tmp/selfheal-released-\(UUID().uuidString.prefix(8))"
    /// A loopback address of its own, so that tests can run in parallel.
    let listen = "127.0.\(Int.random(in: 1...250)).251:\(Int.random(in: 20_000..<30_000))"

    /// The variables that give the commands another clock.
    private let clock: [String: String]

    /// Copies a store; `setsClockBack` makes it two minutes old, for tests of alerts, tokens and notices, which expire.
    init(_ name: String, of release: Release = .first, setsClockBack: Bool = false) async throws {
        self.fixtures = release.fixtures
        try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: false)
        let words = ["-xzf", "\(self.fixtures)/stores/\(name).tar.gz", "-C", self.directory, "--no-same-owner"]
        let tar = try await Running(["tar"] + words, program: "/usr/bin/env").end()
        try #require(tar.status == 0, "\(tar)")
        self.clock = try await setsClockBack ? Self.installClock(in: self.directory) : [:]
    }

    /// The library that sets the clock back, which is compiled once for all tests.
    private static let clockLibrary = Task<Data, any Error> {
        let library = "/tmp/selfheal-clock-\(UUID().uuidString.prefix(8)).so"
        defer { try? FileManager.default.removeItem(atPath: library) }
        let source = "\(Selfheal.repository)/Tests/CompatibilityTests/Fixtures/clock.c"
        let compiler = try await Running(["-shared", "-fPIC", "-o", library, source], program: "/usr/bin/gcc").end()
        try #require(compiler.status == 0, "\(compiler)")
        return try Data(contentsOf: URL(fileURLWithPath: library))
    }

    /// Copies the library that sets the clock back, and returns the variables that load it.
    private static func installClock(in directory: String) async throws -> [String: String] {
        let library = "\(directory)/clock.so"
        let bytes = try await ReleasedStore.clockLibrary.value
        try bytes.write(to: URL(fileURLWithPath: library))
        let attributes = try FileManager.default.attributesOfItem(atPath: "\(directory)/reported/runs.json")
        let offset = Int(try #require(attributes[.modificationDate] as? Date).timeIntervalSinceNow) + 120
        return ["LD_PRELOAD": library, "CLOCK_OFFSET": "\(offset)"]
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    /// Extracts another archive of the release beside the store.
    func unpack(_ name: String) async throws {
        let words = ["tar", "-xzf", "\(self.fixtures)/\(name).tar.gz", "-C", self.directory, "--no-same-owner"]
        let tar = try await Running(words, program: "/usr/bin/env").end()
        try #require(tar.status == 0, "\(tar)")
    }

    var auditKeys: AuditKeys {
        AuditKeys(directory: "\(self.directory)/store")
    }

    /// The id of the store's newest run.
    var run: String {
        get throws { try #require(self.reported("runs.json")[0]?["run"]?.stringValue) }
    }

    /// Output of the released binary for this store.
    func reported(_ file: String) throws -> JSON {
        try JSON(parsing: self.reportedText(file))
    }

    func reportedText(_ file: String) throws -> String {
        try String(contentsOfFile: "\(self.directory)/reported/\(file)", encoding: .utf8)
    }

    /// One line for each command that ran since the store was copied.
    var ledger: String {
        (try? String(contentsOfFile: "\(self.directory)/ledger", encoding: .utf8)) ?? ""
    }

    func start(
        _ words: [String],
        program: String = Selfheal.path,
        environment: [String: String] = [:]
    ) throws -> Running {
        try Running(
            words,
            program: program,
            environment: [
                "SELFHEAL_CONFIG": "\(self.fixtures)/selfheal.yaml", "FIXTURE_DIRECTORY": self.directory,
                "FIXTURE_LEDGER": "\(self.directory)/ledger", "FIXTURE_LISTEN": self.listen,
                "FIXTURE_TOKEN": "fixture-token-0123456789", "FIXTURE_USER": ProcessInfo.processInfo.userName,
                "FIXTURE_HOOK": "127.0.0.1:1",
            ].merging(environment) { $1 }.merging(self.clock) { $1 }
        )
    }

    /// Runs a command of the current build, which must exit with this status.
    @discardableResult
    func selfheal(_ words: String..., status: Int32 = 0) async throws -> Selfheal.Outcome {
        let outcome = try await self.start(words).end()
        #expect(outcome.status == status, "selfheal \(words.joined(separator: " ")): \(outcome)")
        return outcome
    }

    func withStore<Value>(_ body: (SQLiteStore) async throws -> Value) async throws -> Value {
        let store = try SQLiteStore.open(directory: "\(self.directory)/store", mode: .engine)
        do {
            let value = try await body(store)
            await store.close()
            return value
        } catch {
            await store.close()
            throw error
        }
    }

    func journal() async throws -> RunJournal {
        let run = RunID(try self.run)
        return try await self.withStore { try await $0.journal(of: run, audit: self.auditKeys) }
    }
}
