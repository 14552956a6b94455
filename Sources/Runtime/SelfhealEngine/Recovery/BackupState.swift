// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
package import RunVocabulary

/// The progress of the backup schedule, which outlives the daemon.
package struct BackupState: Hashable, Sendable, Codable {
    /// The time up to which the schedule's occurrences have been handled.
    package var handledThrough: Instant
    package var lastSuccess: Instant?
    /// Whether the last attempt failed.
    package var isFailing = false

    package init(handledThrough: Instant) {
        self.handledThrough = handledThrough
    }

    private enum CodingKeys: String, CodingKey {
        case handledThrough = "handledThrough"
        case lastSuccess = "lastSuccess"
        case isFailing = "isFailing"
    }
}

extension Engine {
    package func backupState() async throws -> BackupState? {
        try await self.store.value(for: StateKeys.backups)
    }

    package func setBackupState(_ state: BackupState) async throws {
        try await self.store.set(StateKeys.backups, to: state)
    }
}
