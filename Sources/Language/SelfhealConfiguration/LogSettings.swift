// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary

/// The `logging:` settings of `selfheal serve`: level, format and destination.
package struct LogSettings: Hashable, Settings {
    package enum Level: String, Hashable, Comparable, SettingValue, CaseIterable {
        case trace
        case debug
        case info
        case warning
        case error

        package static func < (left: Self, right: Self) -> Bool {
            left != right && self.allCases.first { $0 == left || $0 == right } == left
        }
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
    /// Whether rotated files are compressed with gzip.
    package var compresses = false
    /// The size limit of one entry, as a line of JSON.
    package var entryBytes = 16_384
    /// Whether the daemon measures the time per subsystem.
    package var isProfiling = false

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
                "The lowest level that is logged. 'selfheal debug' changes it while the daemon runs."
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
            Key(
                "compress",
                .flag,
                default: false,
                aliases: ["compression_enabled"],
                "Whether rotated files are compressed with gzip."
            ),
            Key(
                "max_entry_bytes",
                .int(512...1_048_576),
                \Self.entryBytes,
                "The size limit of one entry as a line of JSON. A longer entry is truncated."
            ),
            Key("audit", .table(auditKeys), "Other tools' way to require the audit log of 'security.audit'."),
        ] + modeKeys
    )

    /// The keys that are also accepted at the top level.
    static let modeKeys: [Key] = [
        Key("debug_mode", .flag, default: false, "Lowers the log level to 'debug'."),
        Key("trace_mode", .flag, default: false, "Lowers the log level to 'trace'."),
        Key("profiling_enabled", .flag, default: false, "Whether the daemon measures the time per subsystem."),
    ]

    private static let auditKeys = KeyTable(
        "logging_audit",
        [Key("enabled", .flag, default: true, "Whether the audit log must be on. False is ignored with a warning.")]
    )

    private var limitMegabytes: Int? {
        get { self.limitBytes.map { $0 >> 20 } }
        set { self.limitBytes = newValue.map { $0 << 20 } }
    }
}
