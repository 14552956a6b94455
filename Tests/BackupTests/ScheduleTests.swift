// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import Foundation
import RunVocabulary
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine
import ServerFixtures
import SystemIO
import TestSupport
import Testing

@Suite struct ScheduleTests {
    /// Every first of January, so that no occurrence falls into a test.
    private static let settings =
        "schedule: '0 0 1 1 *', retention_days: 30, storage: { type: directory, directory: backups, key_file: key }"

    /// Opens the project's engine, whose schedule was last handled at the given time.
    private static func engine(of project: Project, handledThrough: Int64? = nil) async throws -> Engine {
        let path = project.path("selfheal.yaml")
        let loaded = SelfhealConfiguration.load(
            YAMLDocument.parse(
                path: path,
                bytes: Array(project.data("selfheal.yaml") ?? Data()),
                features: .configuration
            ),
            from: ConfigurationSources(environment: [:]) { _ in .failure(.init(reason: "missing", isMissing: true)) },
            baseDirectory: project.directory
        )
        let engine = try Engine.open(try #require(loaded.configuration, "\(loaded.diagnostics)"))
        if let handledThrough {
            try await engine.setBackupState(BackupState(handledThrough: Instant(milliseconds: handledThrough)))
        }
        return engine
    }

    /// Advances a new schedule, as a restarted daemon does.
    private static func restart(_ engine: Engine) async throws -> [BackupSchedule.Event] {
        var schedule = BackupSchedule(engine: engine, environment: [:]) { [] }
        return try await schedule.advance(to: SystemWallClock().now)
    }

    @Test func `missed occurrences cause one backup, and only the store's own expired backups are deleted`()
        async throws
    {
        let project = try Project.withBackups(Self.settings)
        let engine = try await Self.engine(of: project)
        try await engine.adoptDeployment()
        let old = "selfheal-20200101T000000.000Z"
        let expired = "\(old).\(Deployment.name(of: engine.configuration)).backup"
        let kept = ["\(old).backup", "\(old).backup.keep", "\(old).00000000.backup"]
        for name in [expired] + kept {
            _ = try Selfheal.write("", name, in: project.path("backups"))
        }
        #expect(try await Self.restart(engine).isEmpty)
        #expect(try await engine.backupState() != nil)

        let behind = BackupState(handledThrough: Instant(milliseconds: 0))
        try await engine.setBackupState(behind)
        #expect(try await Self.restart(engine).count == 2)
        let names = project.names(in: "backups")
        #expect(names.count == 4 && kept.allSatisfy(names.contains) && !names.contains(expired))
        #expect(try await Self.restart(engine).isEmpty)
        // A crash may come between the backup and its record.
        try await engine.setBackupState(behind)
        #expect(try await Self.restart(engine).isEmpty)
        #expect(try await engine.backupState()?.lastSuccess != nil)
        #expect(project.names(in: "backups") == names)
        await engine.close()
    }

    @Test func `a failed backup is retried a limited number of times`() async throws {
        let project = try Project.withBackups(Self.settings)
        _ = try Selfheal.write("not a directory", "backups", in: project.directory)
        let engine = try await Self.engine(of: project, handledThrough: 0)
        var schedule = BackupSchedule(engine: engine, environment: [:]) { [] }
        var failures: [Int: Bool] = [:]
        for minute in 0..<90 {
            let now = Instant(milliseconds: 1_700_000_000_000) + .minutes(Int64(minute))
            for case .failed(_, let isFirst) in try await schedule.advance(to: now) {
                failures[minute] = isFirst
            }
        }
        #expect(failures == [0: true, 10: false, 20: false, 30: false, 40: false, 50: false])
        #expect(!project.names(in: ".selfheal/local-backups").isEmpty)
        await engine.close()
    }

    @Test func `the daemon reports a failed backup, and the next daemon creates it`() async throws {
        let port = try ClosedPort()
        let project = try Project.withBackups(Self.settings, more: "http: { listen: '127.0.0.1:\(port.port)' }")
        let obstacle = try Selfheal.write("not a directory", "backups", in: project.directory)
        try await Self.engine(of: project, handledThrough: 0).close()
        for (event, failing) in [("backup_failed", 1), ("backup_created", 0)] {
            let daemon = try Running(project.arguments(["serve", "--format", "json"]))
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes(event)
            let metrics = try await RawClient.get(port: Int(port.port), "/metrics").text
            #expect(metrics.contains("\nselfheal_backup_failing \(failing)\n"))
            #expect(metrics.contains("\nselfheal_backup_last_success_timestamp_seconds 0\n") == (failing == 1))
            try await waitUntil("the notice") { project.data("notices")?.range(of: Data(obstacle.utf8)) != nil }
            daemon.signal(SIGTERM)
            _ = try await daemon.end()
            if failing == 1 {
                try FileManager.default.removeItem(atPath: obstacle)
            }
        }
        #expect(try await project.output("backup", "verify").contains("inner.yaml"))
    }
}
