// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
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
            For a run, it shows the diagnosis that the daemon recorded when the run started. While a daemon is \
            running, it does the checks, except with --rules or --set.

            Exit status: 0 if no node fails and no cause is found, 1 otherwise, 2 for wrong usage or invalid rules, \
            3 for an internal failure.
            """
    )

    @Argument(help: "A node, role:NAME, or a run's id or its prefix. Defaults to every node that fails.")
    var target: String?

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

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

    private var query: DiagnosisQuery {
        DiagnosisQuery(
            target: self.target,
            isFresh: self.now || !self.rules.isEmpty,
            showsFacts: self.facts,
            isJSON: self.output.isJSON
        )
    }

    func run() async throws {
        if let document = try await self.askDaemon() {
            return try document.print(isJSON: self.output.isJSON, with: Terminal.printText)
        }
        let isAlone = self.listRules && !self.configuration.isNamed && !TextFile.exists(self.configuration.resolvedPath)
        let load = self.listRules ? self.configuration.loadForOperator : self.configuration.loadForReading
        let configuration = try isAlone ? SelfhealConfiguration() : load()
        let loaded = LoadedRules(configuration.diagnosis.rules + self.rules)
        for message in loaded.messages {
            Terminal.printVerbatim(message)
        }
        guard loaded.skipped.isEmpty else {
            throw ExitCode.askedWrongly
        }
        guard !self.listRules else {
            return self.list(loaded.rules)
        }
        let diagnoser: LiveDiagnoser = { [rules = loaded.rules] in
            try await Diagnoser($1, rules: rules, kafkaMemory: StoreState(configuration: $1).kafkaMemory).diagnose($0)
        }
        let document: Document
        do {
            document = try await self.query.answer(in: configuration, for: nil, by: diagnoser) {
                try await StoreAccess.open(configuration, for: .reading)
            }
        } catch {
            try ControlFailure(describing: error).exit()
        }
        try document.print(isJSON: self.output.isJSON, with: Terminal.printText)
    }

    /// Returns the diagnosis of a daemon, or `nil` if this process is to do the checks.
    private func askDaemon() async throws -> Document? {
        guard self.rules.isEmpty, !self.listRules else {
            guard self.remote.server == nil else {
                throw ValidationError("--rules and --list-rules read files on this machine; remove --server")
            }
            return nil
        }
        let isJSON = self.output.isJSON
        if let client = try self.remote.client()?.waiting(for: Document.timeLimit) {
            return try await client.get(
                ["diagnosis"],
                query: [
                    "target": self.target, "now": "\(self.now)", "facts": "\(self.facts)",
                    "format": isJSON ? "json" : nil,
                ]
            )
        }
        guard self.configuration.layers.firstEngineSetting == nil,
            let configuration = self.configuration.loadForEngine()
        else {
            return nil
        }
        if await !self.configuration.leavesProbes(toDaemonOf: configuration),
            try !self.configuration.loadFiles(leavingOutIncompleteChannels: true).lacksValues
        {
            return nil
        }
        do {
            return try await OperatorClient(configuration: configuration, timeLimit: Document.timeLimit)
                .read(.diagnosis(target: self.target, isFresh: self.now, showsFacts: self.facts, isJSON: isJSON))
        } catch {
            if error.kind == .noDaemon, !StoreState(configuration: configuration).belongsToAnotherUser {
                return nil
            }
            // Nodes can also be checked with this user's own credentials, but a run is only in the store.
            guard [.noDaemon, .forbidden].contains(error.kind), self.query.run(in: configuration) == nil else {
                try error.exit()
            }
            Terminal.printMessage(
                "note: checking the nodes as this user, because the daemon did not: \(error.text.printable)"
            )
            return nil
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

    /// Diagnoses the failing nodes of a run that a trigger has started.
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
        return try await self.inDaemon(subjects, configuration, hasBegunChanges: hasBegunChanges)
    }

    /// Diagnoses nodes for the daemon, which continues without a rules file that has errors.
    static func inDaemon(
        _ subjects: Diagnoser.Subjects,
        _ configuration: SelfhealConfiguration,
        hasBegunChanges: @escaping @Sendable () async -> Bool = { false }
    ) async throws -> Diagnosis {
        let loaded = LoadedRules(configuration.diagnosis.rules)
        var diagnosis = try await Diagnoser(
            configuration,
            rules: loaded.rules,
            kafkaMemory: StoreState(configuration: configuration).kafkaMemory,
            hasBegunChanges: hasBegunChanges
        )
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
