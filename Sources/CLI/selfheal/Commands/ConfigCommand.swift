// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunVocabulary
import RunbookSource
import SelfhealConfiguration

struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "Check the configuration, or print its merged values.",
        subcommands: [ConfigCheck.self, ConfigShow.self]
    )
}

struct ConfigCheck: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Check the configuration, its included files and its environments for errors.",
        discussion: """
            It also checks the runbooks under 'watch:'. A channel whose secrets are missing on this machine is \
            reported, but is not an error. Only Vault and Consul are contacted, if it takes values from them.

            Exit status: 0 without errors, 1 with errors, 2 if there is no configuration.
            """
    )

    @OptionGroup var files: ConfigurationOption

    @Option(help: "The output format.")
    var format = Check.Format.text

    @Flag(help: "Treat warnings as errors.")
    var strict = false

    func run() throws {
        let read = try self.files.loadFiles(leavingOutIncompleteChannels: true)
        var loaded = WatchRules.withRunbooksChecked(WatchRules.withMaintenanceChecked(read))
        let others = try self.addErrorsOfOtherEnvironments(to: &loaded)
        loaded.refuseInheritedNodes()
        guard let file = loaded.files.first else {
            throw ExitCode.weFailed
        }
        let checked = RunbookFile.of(loaded, file).withMissingSections(of: read, others: others)
        let rules = LoadedRules(loaded.configuration?.diagnosis.rules ?? [])
        for message in rules.messages {
            Terminal.printMessage(message)
        }
        guard rules.skipped.isEmpty else {
            throw ExitCode.negativeResult
        }
        guard Check.report([checked], self.format, strict: self.strict) else {
            throw ExitCode.negativeResult
        }
    }
}

extension ConfigCheck {
    /// Adds the errors of the environments that were not requested, so that they are found before they are needed.
    ///
    /// Values that are missing here are ignored, because they may exist there.
    ///
    /// - Returns: The environments that have errors of their own.
    private func addErrorsOfOtherEnvironments(to loaded: inout LoadedConfiguration) throws -> [LoadedConfiguration] {
        guard self.files.layers.sources.overlay == nil else {
            return []
        }
        var failing: [LoadedConfiguration] = []
        for name in loaded.environments where name != loaded.environment {
            let other = try self.files.loadFiles(leavingOutIncompleteChannels: true, environment: name)
            var found: [Diagnostic] = []
            for diagnostic in other.diagnostics where !other.isAboutMissingValue(diagnostic) {
                let isKnown = (loaded.diagnostics + found).contains {
                    $0.code == diagnostic.code && $0.span == diagnostic.span
                }
                if !isKnown {
                    var diagnostic = diagnostic
                    diagnostic.notes.append(Diagnostic.Note(message: "in the environment '\(name)'"))
                    found.append(diagnostic)
                }
            }
            loaded.diagnostics += found
            failing += found.hasErrors ? [other] : []
        }
        return failing
    }
}

struct ConfigShow: ParsableCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case yaml
        case json
    }

    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Print the merged configuration and the origin of each value.",
        discussion: """
            Secrets and possible secrets are masked. Errors go to standard error, and the valid parts are still \
            printed.

            Exit status: 0 without errors, 1 with errors, 2 if there is no configuration.
            """
    )

    @OptionGroup var files: ConfigurationOption

    @Flag(help: "Include default values.")
    var effective = false

    @Option(help: "The output format.")
    var format = Format.yaml

    func run() throws {
        let loaded = try self.files.loadFiles(leavingOutIncompleteChannels: true)
        if !loaded.diagnostics.isEmpty {
            Terminal.printDiagnostics(loaded.diagnostics, in: loaded.files)
        }
        if let shown = EffectiveConfiguration(loaded, withDefaults: self.effective) {
            switch self.format {
            case .yaml: Terminal.output(shown.yaml)
            case .json: Terminal.output(shown.json(of: loaded).prettyText)
            }
        }
        guard loaded.configuration != nil else {
            throw ExitCode.negativeResult
        }
    }
}
