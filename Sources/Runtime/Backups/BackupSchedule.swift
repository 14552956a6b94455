// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
package import RunVocabulary
import SelfhealConfiguration
package import SelfhealEngine

/// Creates the backups that `disaster_recovery.backup.schedule` asks for, and deletes the expired ones.
///
/// The store records the time up to which the schedule was handled, so the occurrences that a stopped daemon missed
/// cause one backup at its start. The storage shows whether that backup exists already, as it does after a crash just
/// before the record, and after a restore.
package struct BackupSchedule: Sendable {
    package enum Event: Sendable {
        case created(path: String, size: Int)
        case pruned(count: Int)
        /// A backup failed; `isFirst` is false for the retries of one occurrence.
        case failed(reason: String, isFirst: Bool)
        case recovered
    }

    /// The attempts for one occurrence, and the time between them.
    package static let attempts = 6
    package static let retryPause = Milliseconds.minutes(10)
    private static let day = Milliseconds.minutes(24 * 60)

    private let engine: Engine
    private let environment: [String: String]
    private let files: @Sendable () -> [String]
    private var retry: (due: Instant, failures: Int, at: Instant)?
    /// The stored state, or `nil` while the schedule is off.
    package private(set) var state: BackupState?

    /// `files` returns the paths of the configuration and the runbooks, and may block.
    package init(engine: Engine, environment: [String: String], files: @escaping @Sendable () -> [String]) {
        self.engine = engine
        self.environment = environment
        self.files = files
    }

    /// Creates a backup if one is due, and throws only if the store fails.
    package mutating func advance(to now: Instant) async throws -> [Event] {
        let settings = self.engine.configuration.backup
        guard let schedule = settings.schedule else {
            self.state = nil
            return []
        }
        if self.state == nil {
            self.state = try await self.engine.backupState()
        }
        // A time far ahead was recorded with a wrong clock, and would suspend the schedule until then.
        guard var state = self.state, state.handledThrough <= now + Self.day else {
            var state = self.state ?? BackupState(handledThrough: now)
            state.handledThrough = now
            try await self.keep(state)
            return []
        }
        guard let due = schedule.due(after: state.handledThrough, through: now, in: .utc)?.last else {
            return []
        }
        let retry = self.retry.flatMap { $0.due == due ? $0 : nil }
        guard retry.map({ $0.at <= now }) ?? true else {
            return []
        }
        var events: [Event] = []
        do {
            state.lastSuccess = try await self.backUp(due: due, at: now, with: settings, &events)
            events += state.isFailing ? [.recovered] : []
            (state.handledThrough, state.isFailing) = (due, false)
        } catch {
            try Task.checkCancellation()
            let failures = (retry?.failures ?? 0) + 1
            self.retry = (due, failures, now + Self.retryPause)
            var reason = EngineError(describing: error).message
            let local = settings.keptLocally(in: self.engine.configuration.storeDirectory)
            var unreported: [Event] = []
            if local != settings, (try? await self.backUp(due: due, at: now, with: local, &unreported)) != nil {
                reason += ". Instead, \(local.localDescription)"
            }
            events.append(.failed(reason: reason, isFirst: failures == 1))
            state.isFailing = true
            state.handledThrough = failures < Self.attempts ? state.handledThrough : due
        }
        try await self.keep(state)
        return events
    }

    private mutating func keep(_ state: BackupState) async throws {
        try await self.engine.setBackupState(state)
        self.state = state
    }

    /// Returns the time of the backup for an occurrence, which it creates unless the storage has it.
    private func backUp(
        due: Instant,
        at now: Instant,
        with settings: BackupSettings,
        _ events: inout [Event]
    ) async throws -> Instant {
        var configuration = self.engine.configuration
        configuration.backup = settings
        let location = try BackupLocation(nil, settings: configuration.backup, environment: self.environment)
        try await self.engine.adoptDeployment()
        let owner = Deployment.name(of: configuration)
        let backup: StoredBackup
        // If the storage cannot be listed, writing to it reports the reason or creates the missing directory.
        let own = (try? await location.list().filter { $0.owner == owner }) ?? []
        if let found = own.last(where: { due <= $0.createdAt && $0.createdAt <= now }) {
            backup = found
        } else {
            let files = try await onOwnThread(self.files)
            var creation = try BackupCreation(of: configuration, files: files, keys: configuration.backup.keys())
            creation.owner = owner
            backup = try await creation.write(to: location)
            events.append(.created(path: location.path(of: backup.name), size: backup.size))
        }
        let retention = Int64(configuration.backup.retentionDays) * Self.day.count
        let pruned = try await location.prune(of: owner, before: Instant(milliseconds: now.milliseconds - retention))
        events += pruned.isEmpty ? [] : [.pruned(count: pruned.count)]
        return backup.createdAt
    }
}
