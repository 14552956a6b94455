// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Backups
import RunReports
import RunVocabulary
import SelfhealConfiguration

struct Restore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Replace the store with the one in a backup.",
        discussion: """
            Stop the daemon first, and run this as the store's owner. An old SQLite database is kept, and a \
            PostgreSQL database must be empty. The restored store is \
            frozen. Its unfinished runs take the results of the commands that ran since from the hosts' receipts, \
            and change nothing until 'selfheal resume RUN'.
            """
    )

    @Argument(help: "A path, an s3:// address, or a name in the configured storage.")
    var file: String

    @Option(help: "The store's directory. With it, a configuration is read only if --config names one.")
    var store: String?

    @Option(help: "Also write the backup's configuration and runbooks into this directory. No file is replaced.")
    var files: String?

    @OptionGroup var key: BackupKeyOption

    @OptionGroup var configuration: ConfigurationOption

    func validate() throws {
        guard self.store != "", self.files != "" else {
            throw ValidationError("--store and --files need a directory")
        }
    }

    func run() async throws {
        let isNeeded = self.store == nil || self.configuration.path != nil
        let configuration = isNeeded ? try self.configuration.loadIfPresent() : nil
        guard let store = self.store ?? configuration?.storeDirectory else {
            throw ValidationError("there is no configuration; give the store's directory with --store, or use --config")
        }
        let settings = configuration?.backup ?? BackupSettings()
        let keyDirectory = configuration.map { $0.audit.keyDirectory ?? store }
        try await BackupCommand.reporting {
            let (location, name) = try BackupLocation.find(self.file, settings: settings, environment: Environment.all)
            let result = try await Restoration(
                store: store,
                auditKeyDirectory: keyDirectory,
                files: self.files,
                configuration: self.store == nil ? configuration : nil
            )
            .restore(name, from: location, keys: self.key.keys(settings))
            let isShared = self.store == nil && configuration?.storePostgres != nil
            Terminal.printText(self.summary(result, store: isShared ? "PostgreSQL" : store).joined(separator: "\n"))
            for note in result.notes {
                Terminal.printMessage("warning: \(note)")
            }
        }
    }

    private func summary(_ result: Restoration.Result, store: String) -> [String] {
        let manifest = result.manifest
        let files = "\(manifest.files.count.counted("file")) from \(manifest.root.printable)"
        let lines: [String?] = [
            "restored the store of \(CalendarText.utc(manifest.createdAt)) to \(store), with term \(result.term)",
            result.oldStore.map { "moved the old database to \($0)" },
            manifest.files.isEmpty
                ? nil
                : self.files.map { "restored \(files) to \($0)" } ?? "did not restore \(files); --files DIRECTORY does",
            result.droppedAlerts == 0 ? nil : "dropped \(result.droppedAlerts.counted("waiting alert"))",
            result.unfinishedRuns.isEmpty ? nil : "unfinished runs: \(result.unfinishedRuns.joined(separator: " "))",
            "The store is frozen, and tokens that were revoked after the backup are valid again.",
            "Start the daemon, check 'selfheal runs' and the cluster, then run 'selfheal unfreeze'.",
            result.unfinishedRuns.isEmpty
                ? nil
                : "The unfinished runs pause before their next change. Continue each with 'selfheal resume RUN', or cancel it.",
        ]
        return lines.compactMap { $0 }
    }
}
