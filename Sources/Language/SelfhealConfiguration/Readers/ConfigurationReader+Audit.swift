// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `security.audit`.
extension ConfigurationReader {
    func audit(_ security: inout MappingReader, channels: [String]) -> AuditSettings {
        var settings = AuditSettings()
        // Earlier versions accepted any keys beside 'enabled: false'.
        if let section = security.pair("audit")?.value, section["enabled"]?.scalar?.text == "false" {
            settings.isEnabled = false
            settings.keyDirectory = section["key_directory"]?.spannedText.map { self.directories.resolve($0) }
            return settings
        }
        security.section("audit") { audit, _ in
            settings.isEnabled = audit.flag("enabled")
            settings.logsAllAccess = audit.flag("log_all_access")
            settings.logsFailedAttempts = audit.flag("log_failed_attempts")
            settings.retentionDays = audit.int("retention_days")?.value ?? settings.retentionDays
            settings.isEncrypted = audit.flag("encryption_at_rest")
            settings.checkpointInterval = self.span("checkpoint_interval", &audit)?.value ?? settings.checkpointInterval
            settings.keyDirectory = audit.text("key_directory").map { self.directories.resolve($0) }
            for channel in audit.texts("channels") ?? [] {
                if !channels.contains(channel.value) {
                    self.sink.report(.unknownWord(channel.value, for: "channels", at: channel.span, known: channels))
                }
                settings.channels.append(channel.value)
            }
        }
        return settings
    }
}

extension KeyTable {
    static let audit = KeyTable(
        "audit",
        [
            Key("enabled", .bool, default: true, "Whether anything is recorded."),
            Key(
                "log_all_access",
                .bool,
                default: true,
                "Whether requests that succeed are recorded. The changes that they make always are."
            ),
            Key("log_failed_attempts", .bool, default: true, "Whether refused requests are recorded."),
            Key(
                "retention_days",
                .int(1...36_500),
                default: 365,
                "The age at which a record is deleted. Its hash is kept."
            ),
            Key("encryption_at_rest", .bool, default: false, "Whether new records are encrypted in the store."),
            Key("channels", .texts, "The channels that receive the signed checkpoints."),
            Key(
                "checkpoint_interval",
                .duration(atLeast: .seconds(1)),
                default: "1m",
                "The time between checkpoints, while there are new records."
            ),
            Key("key_directory", .path, "The directory of the signing and encryption keys. Defaults to the store's."),
        ]
    )
}
