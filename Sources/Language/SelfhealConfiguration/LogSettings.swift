// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import RunbookYAML

/// `logging:`: what `selfheal serve` writes, how, and where.
package struct LogSettings: Hashable, Sendable {
    package enum Level: String, Hashable, Sendable, CaseIterable {
        /// The same as `info`, which is everything.
        case debug
        case info
        case warning
        case error
    }

    package enum Format: String, Hashable, Sendable, CaseIterable {
        case text
        case json
    }

    /// The least that is written.
    package var level = Level.info
    package var format = Format.text
    /// Standard output, if nothing.
    package var file: String?
    /// A file of this size is put aside; never, if nothing.
    package var limitBytes: Int?
    /// How many of those are kept.
    package var backups = 5

    package init() {}
}

extension ConfigurationReader {
    func logging(_ root: inout MappingReader) -> LogSettings {
        var settings = LogSettings()
        root.section("logging") { logging, _ in
            self.skip(["audit"], &logging)
            if let word = logging.text("level") {
                if let level = LogSettings.Level(rawValue: word.value.lowercased()) {
                    settings.level = level
                } else {
                    logging.refuse(word, for: "level", known: LogSettings.Level.allCases.map(\.rawValue))
                }
            }
            settings.format = logging.word("format", LogSettings.Format.self)?.value ?? settings.format
            settings.file = logging.text("file").map { self.folders.resolve($0) }
            settings.limitBytes = logging.int("max_size_mb", in: 1...100_000).map { $0.value << 20 }
            settings.backups = logging.int("backup_count", in: 1...100)?.value ?? settings.backups
        }
        return settings
    }
}
