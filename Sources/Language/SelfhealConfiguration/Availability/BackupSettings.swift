// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CronCalendar
import KeyTables
package import RunVocabulary

/// The `disaster_recovery.backup` settings.
package struct BackupSettings: Hashable, Sendable {
    package struct Bucket: Hashable, Sendable {
        package var name: String
        package var prefix: String
        /// The URL of the S3 service, or `nil` for Amazon's.
        package var endpoint: String?
        package var region: String
        /// The credentials; without them the environment's `AWS_*` variables apply.
        package var accessKey: Secret<String>?
        package var secretKey: Secret<String>?
        package var tls = TLSOptions()
    }

    package enum Storage: Hashable, Sendable {
        case directory(String)
        case bucket(Bucket)
    }

    /// The times, in UTC, at which the daemon makes a backup; `nil` if it makes none.
    package var schedule: CronSchedule?
    package var retentionDays = 30
    package var storage: Storage?
    /// The file with the encryption key, or `nil` for unencrypted backups.
    package var keyFile: String?

    /// The error because of which the daemon keeps its backups in the store's directory.
    package var refusal: String?

    package init() {}
}

extension KeyTable {
    static let disasterRecovery = KeyTable(
        "disaster_recovery",
        [
            Key("enabled", .flag, default: true, "Whether this section applies."),
            Key("backup", .table(backup), "Backups of the store, the configuration and the runbooks."),
            Key("failover", .table(.takeover), "Takeover by a standby instance in another site."),
        ]
    )

    private static let backup = KeyTable(
        "backup",
        [
            Key("enabled", .flag, default: true, "Whether the daemon makes backups."),
            Key("schedule", .text, default: "0 2 * * *", "A cron expression, in UTC."),
            Key("retention_days", .int(1...36_500), default: 30, "The days after which a backup is deleted."),
            Key("storage", .table(backupStorage), "The place where backups are kept."),
        ]
    )

    private static let backupStorage = KeyTable(
        "backup_storage",
        including: [.clientTLS],
        [
            Key("type", .word(["directory", "s3"]), required: true, "The kind of storage."),
            Key("directory", .path, "The directory, for the type 'directory'."),
            Key("bucket", .text, "The bucket, for the type 's3'."),
            Key("prefix", .text, "The start of each object's name in the bucket."),
            Key("endpoint", .text, "The URL of an S3 service other than Amazon's."),
            Key("region", .text, default: "us-east-1", "The bucket's region."),
            Key("access_key", .text, "The access key. Defaults to AWS_ACCESS_KEY_ID, and then to a web identity."),
            Key("secret_key", .text, "The secret key. Defaults to AWS_SECRET_ACCESS_KEY."),
            Key("encryption", .flag, default: true, "Whether backups are encrypted with 'key_file'."),
            Key("key_file", .path, "A file with the encryption key."),
        ]
    )
}
