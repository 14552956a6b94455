// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Reads `disaster_recovery`.
extension ConfigurationReader {
    func disasterRecovery(_ root: inout MappingReader, _ site: inout SelfhealConfiguration, channels: [String]) {
        self.enabledSection("disaster_recovery", &root) { section, _ in
            section.section("backup") { backup, key in site.backup = self.backup(&backup, key) }
            section.section("failover") { failover, key in
                site.takeover = self.takeover(&failover, channels: channels)
                if site.takeover.isEnabled, !site.highAvailability.nodes.contains(where: \.isStandby) {
                    let help = "add 'standby: true' to an instance under 'high_availability.cluster.nodes'"
                    self.sink.report(.failoverWithoutStandby(at: key.span, help: help))
                }
            }
        }
    }

    private func backup(_ backup: inout MappingReader, _ key: Spanned<String>) -> BackupSettings {
        var settings = BackupSettings()
        let isEnabled = backup.flag("enabled")
        settings.retentionDays = backup.int("retention_days")?.value ?? settings.retentionDays
        let nightly = "0 2 * * *"
        let schedule = backup.text("schedule") ?? Spanned(nightly, at: key.span)
        do throws(CronSchedule.ParseError) {
            let parsed = try CronSchedule(schedule.value)
            if try parsed.timezone(beside: nil) != nil {
                let (message, help) = ("the schedule of backups is in UTC", "remove the time zone")
                self.sink.report(.badWindowTime(message, help, at: schedule.span))
            }
            settings.schedule = isEnabled ? parsed : nil
        } catch {
            self.sink.report(.badWindowTime(error.message, error.help, at: schedule.span))
            settings.schedule = isEnabled ? try? CronSchedule(nightly) : nil
        }
        backup.section("storage") { storage, key in
            settings.storage = self.storage(&storage)
            if isEnabled, case .bucket(let bucket)? = settings.storage {
                self.suggestCredentials(for: bucket)
            }
            let file = storage.text("key_file")
            if storage.flag("encryption") {
                settings.keyFile = file.map { self.directories.resolve($0) }
                if file == nil {
                    let span = storage.keySpan("encryption") ?? key.span
                    self.additions.add(
                        "disaster_recovery.backup.storage.key_file",
                        "backup.key",
                        comment: "create it with 'openssl rand -hex 32'"
                    )
                    self.sink.report(.backupWithoutKey(at: span))
                }
            } else if let file {
                let help = "remove 'encryption: false' or 'key_file'"
                self.sink.report(.lacking("encryption", for: Spanned("key_file", at: file.span), help: help))
            }
        }
        if isEnabled, backup.pair("storage") == nil {
            let help = "add 'storage: { type: directory, directory: PATH, key_file: PATH }'"
            self.sink.report(.lacking("'storage'", for: key, help: help))
        }
        return settings
    }

    /// Missing credentials are no error here, because the daemon may have another environment.
    private func suggestCredentials(for bucket: BackupSettings.Bucket) {
        func isSet(_ variable: String) -> Bool { self.sources.environment[variable]?.isEmpty == false }
        let keys = [
            ("access_key", "AWS_ACCESS_KEY_ID", bucket.accessKey != nil),
            ("secret_key", "AWS_SECRET_ACCESS_KEY", bucket.secretKey != nil),
        ]
        for (key, variable, isGiven) in keys where !isGiven && !isSet(variable) && !isSet("AWS_ROLE_ARN") {
            self.additions.add(
                "disaster_recovery.backup.storage.\(key)",
                "\"${\(variable)}\"",
                comment: "omit it if the daemon has a web identity"
            )
        }
    }

    private func storage(_ storage: inout MappingReader) -> BackupSettings.Storage? {
        guard let type = self.choice("type", of: ["directory", "s3"], storage) else {
            return nil
        }
        let bucketKeys =
            ["bucket", "prefix", "endpoint", "region", "access_key", "secret_key"] + KeyTable.clientTLS.names
        let (needed, unused) = type.value == "s3" ? ("bucket", ["directory"]) : ("directory", bucketKeys)
        for pair in storage.pairs(of: unused) {
            let other = "'type: \(type.value == "s3" ? "directory" : "s3")'"
            self.sink.report(.lacking(other, for: Spanned(pair.key.text, at: pair.key.span), help: "remove it"))
        }
        guard let place = storage.text(needed) else {
            self.sink.report(.lacking("'\(needed)'", for: type, help: "add '\(needed):' beside it"))
            return nil
        }
        guard type.value == "s3" else {
            return .directory(self.directories.resolve(place))
        }
        if place.value.contains(":") {
            let help = "write only its name, and put the server under 'endpoint'"
            self.sink.report(.badEndpoint("the bucket is a URL", at: place.span, help: help))
        }
        let endpoint = storage.text("endpoint")
        if let endpoint, WebURL(endpoint.value)?.hasUserInfo != false {
            let help = "write http(s)://HOST[:PORT]"
            self.sink.report(.badEndpoint("the S3 endpoint is not valid", at: endpoint.span, help: help))
        }
        return .bucket(
            BackupSettings.Bucket(
                name: place.value,
                prefix: storage.text("prefix")?.value ?? "",
                endpoint: endpoint?.value,
                region: storage.text("region")?.value ?? "us-east-1",
                accessKey: storage.text("access_key").map { Secret($0.value) },
                secretKey: self.secret("secret_key", &storage)?.value,
                tls: self.clientTLS(&storage)
            )
        )
    }

    private func takeover(_ failover: inout MappingReader, channels names: [String]) -> TakeoverSettings {
        var settings = TakeoverSettings()
        settings.isEnabled = failover.flag("enabled")
        failover.section("detection") { detection, _ in
            settings.failedChecks = detection.int("health_check_failures")?.value ?? settings.failedChecks
            settings.consecutiveFailures = detection.int("consecutive_failures")?.value ?? settings.consecutiveFailures
            settings.timeout = detection.seconds("timeout_seconds") ?? settings.timeout
        }
        failover.section("automation") { automation, _ in
            settings.isAutomatic = automation.flag("auto_failover")
            for channel in automation.texts("notification_channels") ?? [] {
                // The short form `notifications.smtp` defines the mail channel under that name.
                let name = channel.value == "email" && !names.contains("email") ? "smtp" : channel.value
                if !names.contains(name), names.isEmpty || ["smtp", "slack", "pagerduty"].contains(name) {
                    self.additions.add(.channel(channel.value, kind: name))
                }
                if names.isEmpty {
                    let help = "define '\(channel.value)' under 'notifications.channels'"
                    self.sink.report(.lacking("a channel of that name", for: channel, help: help))
                } else if !names.contains(name) {
                    automation.refuse(channel, for: "notification_channels", known: names)
                }
                settings.channels.append(name)
            }
        }
        failover.section("recovery") { recovery, _ in
            settings.resumesAutomatically = recovery.flag("auto_recovery")
            settings.recoveryDelay = recovery.minutes("recovery_delay_minutes") ?? settings.recoveryDelay
            settings.validationTimeout = recovery.minutes("validation_timeout_minutes") ?? settings.validationTimeout
        }
        return settings
    }
}
