// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
import Logging
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Runs the backup schedule, and reports its results.
extension Daemon {
    /// The time between checks of the schedule, which a reload may change.
    private static let backupPause = Duration.seconds(5)

    func createScheduledBackups() async {
        guard let inputs = self.dependencies.backups else {
            return
        }
        var schedule = BackupSchedule(engine: self.engine, environment: inputs.environment, files: inputs.files)
        while !Task.isCancelled {
            do {
                let events = try await schedule.advance(to: self.now)
                self.metrics.backups.state.withLock { [state = schedule.state] in $0 = state }
                for event in events {
                    await self.report(backup: event)
                }
                if schedule.state?.isFailing != true {
                    self.clear(DaemonProblem.backup, "No scheduled backup is failing.")
                }
            } catch  where !Task.isCancelled {
                self.log(.error, "store", "cannot store the backup schedule: \(EngineError(describing: error))")
            } catch {
                return
            }
            try? await Task.sleep(for: Self.backupPause, clock: .continuous)
        }
    }

    /// Adds the history to the backup of a migration, and returns once old records may be pruned again.
    func completeMigrationBackup() async {
        let backup = MigrationBackup(of: self.engine.configuration)
        while backup.isIncomplete, !Task.isCancelled {
            do {
                let text = try await backup.complete().map { "to undo the migration of the store, restore \($0)" }
                self.log(.warning, "migration_backup", text ?? "dropped the backup of a store that has been replaced")
            } catch  where !Task.isCancelled {
                let text =
                    "The backup from before the store's migration cannot be completed: \(error). It is tried again "
                    + "every \(BackupSchedule.retryPause), and nothing is pruned meanwhile. If you will not go back to "
                    + "the previous version, delete \(backup.firstPart)."
                self.log(.error, "backup_failed", text)
                self.raise(DaemonProblem.migrationBackup, .warning, text)
                try? await Task.sleep(for: BackupSchedule.retryPause.duration, clock: .continuous)
            } catch {
                return
            }
        }
        if !backup.isIncomplete {
            self.clear(DaemonProblem.migrationBackup, "The backup of the migration is no longer incomplete.")
        }
    }

    private func report(backup event: BackupSchedule.Event) async {
        switch event {
        case .created(let path, let size):
            let fields = [JSONMember("path", .string(path)), JSONMember("bytes", .int(Int64(size)))]
            self.log(.info, "backup_created", "created the backup \(path)", fields)
        case .pruned(let count):
            self.log(.info, "backup_pruned", "deleted \(count.counted("backup")) according to 'retention_days'")
        case .failed(let reason, let isFirst):
            self.log(.error, "backup_failed", "the scheduled backup failed: \(reason)")
            if isFirst {
                let text =
                    "The scheduled backup failed: \(reason). It is tried \(BackupSchedule.attempts - 1) more times, "
                    + "every \(BackupSchedule.retryPause). To try it now: selfheal backup create"
                self.raise(DaemonProblem.backup, .warning, text)
            }
        case .recovered: self.clear(DaemonProblem.backup, "The scheduled backup has succeeded.")
        }
    }
}

extension Daemon {
    /// The inputs of scheduled backups besides the configuration.
    package struct BackupInputs: Sendable {
        /// The variables that may hold credentials for S3.
        let environment: [String: String]
        /// Returns the paths of the configuration and the runbooks.
        let files: @Sendable () -> [String]

        package init(environment: [String: String], files: @escaping @Sendable () -> [String]) {
            self.environment = environment
            self.files = files
        }
    }
}
