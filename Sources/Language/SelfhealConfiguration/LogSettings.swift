// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary

/// The `logging:` settings of `selfheal serve`: level, format and destination.
package struct LogSettings: Hashable, Settings {
    package enum Level: String, Hashable, SettingValue, CaseIterable {
        /// The same as `info`, which already logs everything.
        case debug
        case info
        case warning
        case error
    }

    package enum Format: String, Hashable, SettingValue, CaseIterable {
        case text
        case json
    }

    /// The minimum level to log.
    package var level = Level.info
    package var format = Format.text
    /// The log file, or `nil` for standard output.
    package var file: String?
    /// The size at which the file is rotated, or `nil` for no rotation.
    package var limitBytes: Int?
    /// The number of rotated files to keep.
    package var backups = 5

    package init() {}
}

extension LogSettings {
    static let keys = KeyTable(
        "logging",
        [
            Key(
                "level",
                .word(of: Level.self, ignoringCase: true),
                \Self.level,
                "The lowest level that is logged. 'debug' is the same as 'info'."
            ),
            Key("format", .word(of: Format.self), \Self.format, "The format of log lines."),
            Key("file", .path, \Self.file, "The log file. Defaults to standard output."),
            Key(
                "max_size_mb",
                .int(1...100_000),
                \Self.limitMegabytes,
                "The size at which the file is rotated. Off by default."
            ),
            Key("backup_count", .int(1...100), \Self.backups, "The number of rotated files to keep."),
            Key("audit", .anything, "Other tools' way to require the audit log: { enabled: true }. Its settings are under 'security.audit'."),
        ]
    )

    private var limitMegabytes: Int? {
        get { self.limitBytes.map { $0 >> 20 } }
        set { self.limitBytes = newValue.map { $0 << 20 } }
    }
}
