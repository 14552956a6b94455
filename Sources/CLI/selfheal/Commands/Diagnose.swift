// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import NodeDiagnosis
import ProjectFiles
import RootCauses
import RunPlan
import RunReports
import RunStorage
import RunVocabulary
import RunbookSource
import RunbookYAML
import SelfhealConfiguration
import SelfhealEngine

struct Diagnose: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diagnose",
        abstract: "Rank the likely causes of a node's failure, with evidence and a recommendation.",
        discussion: """
            It checks DNS, TCP, TLS, the host over SSH, the quorum and the node's rack, and changes nothing. \
            For a run, it shows the diagnosis that the daemon recorded when the run started.

            Exit status: 0 if no node fails and no cause is found, 1 otherwise, 2 for wrong usage or invalid rules, \
            3 for an internal failure.
            """
    )

    @Argument(help: "A node, role:NAME, or a run's id or its prefix. Defaults to every node that fails.")
    var target: String?

    @OptionGroup var configuration: ConfigurationOption

    @Option(
        help: ArgumentHelp("A rules file to apply after those of the configuration. Repeatable.", valueName: "file")
    )
    var rules: [String] = []

    @Flag(help: "Check and list the rules, without contacting any node.")
    var listRules = false

    @Flag(help: "Check a run's nodes now, even if a diagnosis was recorded.")
    var now = false

    @Flag(help: "Also print the facts that the rules read.")
    var facts = false

    @OptionGroup var output: JSONOption

    func run() async throws {
        let isAlone = self.listRules && !self.configuration.isNamed && !TextFile.exists(self.configuration.resolvedPath)
        let configuration = try isAlone ? SelfhealConfiguration() : self.configuration.loadForReading()
        let loaded = LoadedRules(configuration.diagnosis.rules + self.rules)
        for message in loaded.messages {
            Terminal.printMessage(message)
        }
        guard loaded.skipped.isEmpty else {
            throw ExitCode.askedWrongly
        }
        guard !self.listRules else {
            return self.list(loaded.rules)
        }
        let diagnosis: Diagnosis
        do {
            diagnosis = try await self.diagnosis(by: Diagnoser(configuration, rules: loaded.rules), in: configuration)
        } catch let error as ExitCode {
            throw error
        } catch {
            Terminal.printMessage(EngineError(describing: error).message)
            throw ExitCode.weFailed
        }
        Terminal.output(
            try self.output.isJSON
                ? JSONEncoding.encode(diagnosis).prettyText : diagnosis.text(showingFacts: self.facts)
        )
        if !diagnosis.affected.isEmpty {
            throw ExitCode.negativeResult
        }
    }

    private func diagnosis(by diagnoser: Diagnoser, in configuration: SelfhealConfiguration) async throws -> Diagnosis {
        let inventory = configuration.spanningInventory
        guard let target = self.target else {
            return try await diagnoser.diagnose(Diagnoser.Subjects(suspects: inventory.nodes.map(\.name)))
        }
        guard inventory[NodeName(target)] == nil, !target.hasPrefix("role:") else {
            return try await diagnoser.diagnose(Diagnoser.Subjects(named: ProbeCommand.nodes([target], in: inventory)))
        }
        let (store, run) = try await Self.findRun(target, in: configuration)
        let recorded = try await store.diagnosis(ofRun: run.text)
        if let recorded, !self.now, self.rules.isEmpty {
            Terminal.printMessage("recorded at \(CalendarText.utc(recorded.at)) for run \(run); --now checks again")
            return recorded
        }
        if recorded == nil {
            Terminal.printMessage("run \(run) has no recorded diagnosis; this is the current state of its nodes")
        }
        var subjects = Diagnoser.Subjects(of: try await store.binding(of: run))
        subjects.named += (recorded?.nodes ?? []).map { NodeName($0.node) }.filter { !subjects.named.contains($0) }
        return try await diagnoser.diagnose(subjects)
    }

    private static func findRun(
        _ prefix: String,
        in configuration: SelfhealConfiguration
    ) async throws -> (any Store, RunID) {
        do throws(StoreError) {
            let store = try await StoreAccess.open(configuration, for: .reading)
            return (store, RunID(try await store.findRun(prefix).id))
        } catch {
            switch error.code {
            case .noStore, .unknownRun:
                let help = DidYouMean.help(for: prefix, among: configuration.spanningInventory.nodes.map(\.name.text))
                Terminal.printMessage("'\(prefix.printable)' is neither a node nor a run")
                Terminal.printMessage(
                    "help: \(help ?? "'selfheal config show' lists the nodes, and 'selfheal runs' the runs")"
                )
            case .ambiguousRun: Terminal.printMessage(error.message)
            default: throw error
            }
            throw ExitCode.askedWrongly
        }
    }

    private func list(_ rules: DiagnosisRules) {
        guard !self.output.isJSON else {
            let objects = rules.rules.map { rule -> JSON in
                [
                    "rule": .string(rule.id), "score": .int(Int64(rule.score)), "title": .string(rule.title),
                    "when": .string(rule.condition), "source": .string(rule.source),
                ]
            }
            return Terminal.output(JSON.array(objects).prettyText)
        }
        var table = TextTable(["SCORE", "RULE", "SOURCE", "WHEN"])
        for rule in rules.rules {
            table.add(["\(rule.score)", rule.id, rule.source, rule.condition.shortened(to: 200)].map(\.printable))
        }
        Terminal.output(table.text)
    }

    /// Diagnoses a run for the daemon, which continues without a rules file that has errors.
    static func triggeredRun(
        _ binding: RunBinding,
        _ configuration: SelfhealConfiguration,
        isUp: (NodeName) -> Bool,
        hasBegunChanges: @escaping @Sendable () async -> Bool
    ) async throws -> Diagnosis? {
        var subjects = Diagnoser.Subjects(of: binding)
        subjects.suspects.removeAll { isUp($0) || binding.inventory[$0]?.allMonitors.isEmpty != false }
        guard !subjects.named.isEmpty || !subjects.suspects.isEmpty else {
            return nil
        }
        let loaded = LoadedRules(configuration.diagnosis.rules)
        var diagnosis = try await Diagnoser(configuration, rules: loaded.rules, hasBegunChanges: hasBegunChanges)
            .diagnose(subjects)
        diagnosis.notes += loaded.skipped.map {
            "The rules in \($0) were not applied; 'selfheal diagnose --list-rules' shows the error."
        }
        return diagnosis
    }
}

/// The built-in diagnosis rules with those of some files.
struct LoadedRules {
    var rules = DiagnosisRules.builtIn
    /// The rendered errors and warnings.
    var messages: [String] = []
    /// The files that are unreadable or have errors.
    var skipped: [String] = []

    init(_ paths: [String]) {
        for path in paths {
            switch TextFile.readStored(path) {
            case .success(let bytes):
                let document = YAMLDocument.parse(path: path, bytes: bytes)
                let diagnostics = self.rules.add(document)
                self.messages +=
                    diagnostics.isEmpty ? [] : [DiagnosticRenderer(files: [document.file]).render(diagnostics)]
                self.skipped += diagnostics.hasErrors ? [path] : []
            case .failure(let problem):
                self.messages.append("the rules file '\(path)' cannot be read: \(problem.reason)")
                self.skipped.append(path)
            }
        }
    }
}
