// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import RunVocabulary
import SelfhealEngine

struct StoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "store",
        abstract: "Move the store between SQLite and PostgreSQL.",
        subcommands: [Migrate.self]
    )

    struct Migrate: AsyncParsableCommand {
        enum Kind: String, CaseIterable, ExpressibleByArgument {
            case postgres
            case sqlite
        }

        static let configuration = CommandConfiguration(
            commandName: "migrate",
            abstract: "Move the whole store, with its unfinished runs, to an empty target.",
            discussion: """
                The two stores are the database in 'store.postgres' and the SQLite file in the store's directory. \
                Stop every daemon first. The source is marked as migrated, and no engine opens it again.
                """
        )

        @OptionGroup var configuration: ConfigurationOption

        @Option(name: .customLong("to"), help: "The kind of the target.")
        var target: Kind

        func run() async throws {
            let configuration = try self.configuration.loadForReading()
            let migration: StoreMigration
            do {
                migration =
                    self.target == .postgres
                    ? try await StoreAccess.migrateToPostgres(configuration, upgrade: .printing)
                    : try await StoreAccess.migrateToSQLite(configuration, upgrade: .printing)
            } catch {
                let described = EngineError(describing: error)
                Terminal.printMessage(described.message)
                if described.isHeld {
                    Terminal.printMessage("help: stop that engine, and run this command again")
                }
                throw described.isAnswer ? ExitCode.negativeResult : ExitCode.weFailed
            }
            Terminal.printText("migrated \(migration.source) to \(migration.target)")
            if self.target == .sqlite {
                Terminal.printMessage("remove 'store.postgres' from the configuration to use it")
            }
            if !migration.unfinished.isEmpty {
                Terminal.printMessage(
                    "continue \(migration.unfinished.count.counted("unfinished run")) with 'selfheal serve' or 'selfheal resume'"
                )
            }
        }
    }
}
