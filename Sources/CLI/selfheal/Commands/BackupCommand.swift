// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Backups
import CronCalendar
import ProjectFiles
import RunReports
import RunVocabulary
import RunbookSource
import SelfhealConfiguration
import SelfhealEngine

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Create, list and verify backups.",
        discussion: """
            A backup holds the store, the configuration and the runbooks. It goes to a directory or to \
            s3://BUCKET/PREFIX. 'list' and 'verify' need no configuration.
            """,
        subcommands: [Create.self, List.self, Verify.self]
    )

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Create a backup, even while the daemon runs, and print its path.",
            discussion: "It must run as the store's owner."
        )

        @Option(help: "A directory or s3://BUCKET/PREFIX. Defaults to 'disaster_recovery.backup.storage'.")
        var to: String?

        @OptionGroup var key: BackupKeyOption

        @OptionGroup var configuration: ConfigurationOption

        func run() async throws {
            let (configuration, sources) = try self.configuration.loadForBackups()
            try await BackupCommand.reporting {
                let location = try BackupLocation(self.to, settings: configuration.backup, environment: Environment.all)
                let keys = try self.key.keys(configuration.backup)
                if keys == nil, location.isRemote, !self.acceptsClearText(configuration.backup) {
                    throw BackupError(
                        .invalid,
                        "a backup to \(location) leaves this machine, so it needs a key; give --key-file with the output of "
                            + "'openssl rand -hex 32', or accept the risk with --no-encryption"
                    )
                }
                let files = BackupFiles.paths(of: configuration, readFrom: sources)
                let backup = try await BackupCreation(of: configuration, files: files, keys: keys).write(to: location)
                Terminal.output(location.path(of: backup.name))
                Terminal.printMessage(
                    "backed up the store and \(files.count.counted("file")) (\(BackupCommand.size(backup.size)), "
                        + (keys == nil ? "not encrypted and without the audit keys; see --key-file)" : "encrypted)")
                )
            }
        }

        /// Configured storage lacks a key only with `encryption: false`, and for a directory that covers no other place.
        private func acceptsClearText(_ settings: BackupSettings) -> Bool {
            if case .bucket? = settings.storage { true } else { self.key.noEncryption || self.to == nil }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "list", abstract: "List backups, oldest first.")

        @Argument(help: "A directory or s3://BUCKET/PREFIX. Defaults to 'disaster_recovery.backup.storage'.")
        var location: String?

        @Option(help: "The output format.")
        var format = OutputFormat.text

        @OptionGroup var configuration: ConfigurationOption

        func run() async throws {
            let settings = try self.configuration.loadIfPresent()?.backup ?? BackupSettings()
            try await BackupCommand.reporting {
                let location = try BackupLocation(self.location, settings: settings, environment: Environment.all)
                let backups = try await location.list()
                guard self.format == .text else {
                    let entries = backups.map { backup -> JSON in
                        [
                            "name": .string(backup.name), "path": .string(location.path(of: backup.name)),
                            "created_at": .int(backup.createdAt.milliseconds), "bytes": .int(Int64(backup.size)),
                        ]
                    }
                    return Terminal.output(JSON.array(entries).text)
                }
                for backup in backups {
                    let size = BackupCommand.size(backup.size)
                    let padding = String(repeating: " ", count: max(10 - size.count, 0))
                    Terminal.printText(
                        "\(CalendarText.utc(backup.createdAt)) \(padding)\(size)  \(location.path(of: backup.name))"
                    )
                }
                if backups.isEmpty {
                    Terminal.printMessage("there are no backups in \(location)")
                }
            }
        }
    }

    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract: "Read a whole backup, and check that it can be restored."
        )

        @Argument(help: "A path, an s3:// address, or a name in the configured storage. Defaults to the newest there.")
        var file: String?

        @OptionGroup var key: BackupKeyOption

        @OptionGroup var configuration: ConfigurationOption

        func run() async throws {
            let settings = try self.configuration.loadIfPresent()?.backup ?? BackupSettings()
            try await BackupCommand.reporting {
                let keys = try self.key.keys(settings)
                let (location, name) = try await self.find(settings)
                let result = try await BackupVerification(of: name, in: location, keys: keys)
                let manifest = result.manifest
                Terminal.printText(
                    """
                    \(location.path(of: name)) is intact
                    created:    \(CalendarText.utc(manifest.createdAt))
                    encrypted:  \(keys == nil ? "no" : "yes")
                    store:      \(BackupCommand.size(manifest.databaseSize)), \
                    \(result.unfinishedRuns.counted("unfinished run"))
                    audit keys: \(manifest.auditKeys.count)
                    files:      \(manifest.files.count) from \(manifest.root.printable)
                    """ + manifest.files.map { "\n  \($0.path.printable)" }.joined()
                )
            }
        }

        private func find(_ settings: BackupSettings) async throws -> (location: BackupLocation, name: String) {
            if let file {
                return try BackupLocation.find(file, settings: settings, environment: Environment.all)
            }
            let location = try BackupLocation(nil, settings: settings, environment: Environment.all)
            guard let newest = try await location.list().last else {
                throw BackupError(.conflict, "there are no backups in \(location)")
            }
            return (location, newest.name)
        }
    }

    /// Prints a failure of `body`, and exits with the status that fits it.
    static func reporting(_ body: () async throws -> Void) async throws {
        do {
            try await body()
        } catch {
            let failure = EngineError(describing: error)
            Terminal.printMessage(failure.message)
            switch (error as? BackupError)?.code {
            case .damaged, .wrongKey, .conflict: throw ExitCode.negativeResult
            case .invalid: throw ExitCode.askedWrongly
            case .failed, nil: throw failure.isAnswer ? ExitCode.askedWrongly : ExitCode.weFailed
            }
        }
    }

    private static func size(_ bytes: Int) -> String {
        bytes < 10 << 20 ? "\((bytes + 1_023) >> 10) KiB" : "\(bytes >> 20) MiB"
    }
}

/// The options that select the key of a backup.
struct BackupKeyOption: ParsableArguments {
    @Option(help: "A file with the output of 'openssl rand -hex 32'. Overrides the configuration's 'key_file'.")
    var keyFile: String?

    @Flag(help: "Use no key, even if the configuration has one or the backup leaves this machine.")
    var noEncryption = false

    func validate() throws {
        guard self.keyFile == nil || !self.noEncryption else {
            throw ValidationError("give either --key-file or --no-encryption")
        }
    }

    func keys(_ settings: BackupSettings) throws -> BackupKeys? {
        self.noEncryption ? nil : try settings.keys(file: self.keyFile)
    }
}

extension ConfigurationOption {
    /// Loads the configuration and the paths of its files, even without the daemon's other secrets.
    fileprivate func loadForBackups() throws -> (configuration: SelfhealConfiguration, sources: [String]) {
        let loaded = try self.loadFiles(leavingOutIncompleteChannels: true)
        let sources = loaded.files.map(\.path)
        if loaded.configuration == nil, let partial = loaded.partial,
            loaded.diagnostics.allSatisfy({ $0.severity != .error || loaded.isAboutMissingValue($0) })
        {
            // One of the missing values may be needed after all, and then explains the failure.
            Terminal.printDiagnostics(loaded.diagnostics, in: loaded.files)
            Terminal.printMessage("continuing without these values")
            return (partial, sources)
        }
        return (try self.report(loaded).configuration, sources)
    }

    /// Loads the configuration if the user named one or the default file exists.
    func loadIfPresent() throws -> SelfhealConfiguration? {
        self.isNamed || TextFile.exists(self.resolvedPath) ? try self.loadForBackups().configuration : nil
    }
}
