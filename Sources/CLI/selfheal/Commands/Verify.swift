// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import ProjectFiles
import RunCore
import RunPlan
import RunReports
import RunVerifier
import RunVocabulary
import RunbookCompiler
import SelfhealConfiguration

struct Verify: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Verify a runbook's properties on every path.",
        discussion: """
            It finds mistakes that 'check' cannot see in the file. \
            It explores every state that the runbook can reach in a simulated cluster, and prints a counterexample \
            for each violated property. No host is contacted. The result holds for the assumptions and cluster sizes \
            in the report.

            Exit status: 0 if everything is proved within the bounds, even with warnings; 1 if a property is violated \
            or not checked, the search reached its limit or was interrupted, or --strict finds a harmful warning; 2 for wrong usage.
            """
    )

    @Argument(help: "The runbook's file.")
    var file: String

    @Option(
        parsing: .unconditional,
        help:
            "The fault budget: nodes that die, lose data, are cut off or return, and commands that fail, hang or lose their result. Defaults to the runbook's 'assume', then 1."
    )
    var faults: Int?

    @Option(
        parsing: .unconditional,
        help: "The number of wrong or missing probe results. Defaults to 'assume', then 1."
    )
    var lies: Int?

    @Option(parsing: .unconditional, help: "The number of engine crashes. Defaults to 'assume', then 1.")
    var crashes: Int?

    @Option(
        parsing: .unconditional,
        help: "The number of cancellations. Defaults to 'assume', then 0."
    )
    var cancels: Int?

    @Option(help: "The possible results of gates, from granted,denied,expired. Defaults to 'assume', then all.")
    var approvals: String?

    @Option(help: "The size of a selection, as selection=number. Repeatable.")
    var nodes: [String] = []

    @Option(
        help:
            "Initial states, as selection=up,down,behind,lost,wiped,restored,short_log,cut or node=down. Repeatable."
    )
    var begin: [String] = []

    @Option(
        help:
            "A possible command output or response body, besides those that the runbook names. Repeatable."
    )
    var prints: [String] = []

    @Option(
        help:
            "The Kafka mode: zookeeper, kraft or combined. By default the cluster has every role that the runbook selects."
    )
    var mode: String?

    @Option(
        name: .customLong("min-insync-replicas"),
        parsing: .unconditional,
        help: "Kafka's min.insync.replicas, from 1 to 3."
    )
    var minInSyncReplicas = 1

    @Option(
        help:
            "One broker's disk is full, as probe=running,dead,offline: the ssh probe that exits with 1 on a full disk, and the broker's states."
    )
    var fullDisk: String?

    @Option(name: .customLong("param"), help: "A parameter, as name=value. Repeatable.")
    var parameters: [String] = []

    @Option(name: .customLong("setting"), help: "A setting, as name=value. Repeatable.")
    var settings: [String] = []

    @Option(help: "A configuration whose nodes, labels, ports and settings replace the simulated ones.")
    var config: String?

    @OptionGroup var cluster: ClusterOption

    @Option(parsing: .unconditional, help: "The limit on states.")
    var maxStates = 10_000_000

    @Option(parsing: .unconditional, help: "The limit on memory, in megabytes.")
    var memory = 4_096

    @Option(help: "Write a Mermaid diagram of the first counterexample to this file.")
    var graph: String?

    @Flag(help: "Fail on warnings that can cost service or data. Use it in CI.")
    var strict = false

    @Flag(help: "Print the whole report, even if it does not fit a screen.")
    var verbose = false

    @Option(help: "The output format.")
    var format = OutputFormat.text

    /// The same limit as the number of assumptions that a runbook may declare.
    private static let printLimit = 8

    func run() throws {
        let configuration = try self.configuration()
        let runbook = RunbookFile.load(self.file)
        var written = try runbook.planOrExit(self.format)
        if let configuration {
            try configuration.requireClusterOrExit(for: written)
            written = try PreparedRun.settle(written, by: configuration)
        }
        let settled = try SettingValues.settle(written, self.settings)
        // A plan that cannot be summarized is refused below.
        let plan = (try? settled.summarizingCalls()) ?? settled
        let (kafka, counts) = (try self.kafka(), try self.counts(plan))
        let values = try self.values(for: plan, counts: counts, in: configuration?.inventory(for: plan))
        let inventory =
            configuration.map {
                SyntheticInventory.make(for: plan, parameters: values, counts: counts, from: $0.inventory(for: plan))
            }
            ?? SyntheticInventory.make(for: plan, parameters: values, counts: counts, kafka: kafka)
        var assumptions = try self.assumptions(settled, nodes: inventory.nodes.map(\.name.text))
        assumptions.kafka = kafka
        assumptions.isConfigured = configuration != nil
        assumptions.givenValues = self.givenValues(plan)
        assumptions.waivers = Waivers(in: runbook.files)
        assumptions.roleSizes =
            configuration.map { ConfiguredRoles($0.inventory, isComplete: true).sizes }
            ?? ProjectDirectory.roleSizes(for: self.file, ConfigurationOverrides().sources)
        let clock = ContinuousClock()
        let began = clock.now
        let report: VerificationReport
        do {
            let heading = self.format == .text ? "Verifying the steps of \(plan.runbook) in \(plan.source)." : nil
            report = try SearchMonitor(megabytes: self.memory).report(heading: heading) { explore in
                try configuration == nil
                    ? GeneratedNodes(plan, parameters: values, counts: counts, assumptions: assumptions).report(explore)
                    : Verification(plan, parameters: values, inventory: inventory, assumptions: assumptions).report(
                        explore
                    )
            }
        } catch let refusal as Verification.Refusal {
            Terminal.printMessage("\(refusal.message)\nhelp: \(refusal.help)")
            throw ExitCode.askedWrongly
        }
        if configuration == nil, self.nodes.isEmpty, self.format == .text, report.nodes > 0 {
            let names = report.nodeNames.map(\.text).joined(separator: ", ")
            Terminal.printMessage("Assuming the nodes \(names); '--nodes' or '--config' changes that.")
        }
        switch self.format {
        case .text: Terminal.printText(report.text(of: plan, took: clock.now - began, fitsScreen: !self.verbose))
        case .json: Terminal.output(report.json(of: plan, took: clock.now - began).prettyText)
        }
        try self.draw(report, plan)
        if self.strict, report.harmfulWarningCount > 0 {
            Terminal.printMessage("--strict: \(report.harmfulWarningCount.counted("warning")) can cost service or data")
            throw ExitCode.negativeResult
        }
        guard report.isProved else {
            throw ExitCode.negativeResult
        }
    }

    // MARK: Options

    /// Loads the configuration named by `--config`.
    ///
    /// `SELFHEAL_CONFIG` and the default file do not replace it.
    private func configuration() throws -> SelfhealConfiguration? {
        guard let path = self.config else {
            if self.cluster.name != nil {
                try self.refuse("'--cluster' needs '--config'")
            }
            return nil
        }
        guard self.mode == nil else {
            try self.refuse("'--mode' cannot be used with '--config': the configured nodes decide the mode")
        }
        return try ConfigurationOption.parse(["--config=\(path)"]).loadForReading().selectingOrExit(self.cluster.name)
    }

    /// Reads the parameters, and chooses values for the required ones that are not given.
    private func values(for plan: Plan, counts: [String: Int], in configured: Inventory?) throws -> [String: Fact] {
        let given = Set(self.parameters.map { String($0.prefix { $0 != "=" }) })
        let chosen = SyntheticInventory.chosenParameters(for: plan, besides: given, counts: counts, from: configured)
            .sorted { $0.key < $1.key }
        let options = self.parameters + chosen.map { "\($0.key)=\(ParameterText.text(of: $0.value))" }
        let values = try ParameterValues.read(options, for: plan)
        if let problem = configured.flatMap({ plan.problem(withNodesIn: values, $0) }) {
            try self.refuse(problem)
        }
        let hasLabels = plan.allSelections.contains { $0.labels != nil }
        for (name, value) in chosen {
            let isNode = plan.parameters.contains { if case .node = $0.kind { $0.name == name } else { false } }
            Terminal.printMessage(
                "\(isNode && hasLabels ? "Trying each kind of node" : "Assuming \(value.text)") for the parameter '\(name)'; '--param \(name)=…' changes that."
            )
        }
        for secret in plan.parameters where secret.kind == .secret && !given.contains(secret.name) {
            Terminal.printMessage("Assuming any value for the secret '\(secret.name)'.")
        }
        return values
    }

    /// Returns the names of the values that are fixed.
    ///
    /// With a configuration every setting is fixed, because a run at that site can have no other value.
    private func givenValues(_ plan: Plan) -> Set<String> {
        let settings = self.config == nil ? self.settings : plan.allSettings.map(\.setting.name)
        let given = self.parameters.map { "parameters.\($0)" } + settings.map { "settings.\($0)" }
        return Set(given.map { String($0.prefix { $0 != "=" }) })
    }

    private func counts(_ plan: Plan) throws -> [String: Int] {
        var counts = plan.assumptions?.nodes ?? [:]
        for text in self.nodes {
            let (name, value) = try self.pair(text, "--nodes", plan)
            guard let number = Int(value), (1...16).contains(number) else {
                try self.refuse("the number of nodes must be from 1 to 16, not '\(value)'")
            }
            counts[name] = number
        }
        return counts
    }

    private func kafka() throws -> KafkaAssumptions {
        var kafka = KafkaAssumptions()
        kafka.mode = try self.mode.map { try self.word($0, of: "--mode") }
        guard (1...3).contains(self.minInSyncReplicas) else {
            try self.refuse("'--min-insync-replicas' must be 1, 2 or 3: partitions have three replicas")
        }
        kafka.minInSyncReplicas = self.minInSyncReplicas
        if let text = self.fullDisk {
            let parts = text.split(separator: "=")
            guard parts.count == 2 else {
                try self.refuse("'--full-disk \(text)' is not probe=states; for example: has-room=running,dead,offline")
            }
            kafka.fullDisk = KafkaAssumptions.FullDisk(
                probe: String(parts[0]),
                states: try parts[1].split(separator: ",").map { try self.word(String($0), of: "--full-disk") }
            )
        }
        return kafka
    }

    private func word<Word: RawRepresentable<String> & CaseIterable>(_ text: String, of option: String) throws -> Word {
        guard let word = Word(rawValue: text) else {
            try self.refuse(
                "'\(text)' is not a valid value for '\(option)'; use "
                    + "\(Word.allCases.map(\.rawValue).joined(separator: ", "))"
            )
        }
        return word
    }

    private func assumptions(_ plan: Plan, nodes: [String]) throws -> Assumptions {
        var assumptions = Assumptions(plan.assumptions)
        assumptions.faults = try self.number(self.faults, "--faults") ?? assumptions.faults
        assumptions.lies = try self.number(self.lies, "--lies") ?? assumptions.lies
        assumptions.crashes = try self.number(self.crashes, "--crashes") ?? assumptions.crashes
        assumptions.cancels = try self.number(self.cancels, "--cancels") ?? assumptions.cancels
        if let text = self.approvals {
            assumptions.approvals = Set(
                try text.split(separator: ",").map { word in
                    guard let answer = ApprovalAnswer(rawValue: String(word)) else {
                        let known = ApprovalAnswer.allCases.map(\.rawValue).joined(separator: ", ")
                        try self.refuse("'\(word)' is not one of \(known)")
                    }
                    return answer
                }
            )
            guard !assumptions.approvals.isEmpty else {
                try self.refuse("'--approvals' must name at least one answer")
            }
        }
        guard self.memory > 0 else {
            try self.refuse("'--memory' must be above zero")
        }
        guard self.maxStates > 0 else {
            try self.refuse("'--max-states' must be above zero")
        }
        assumptions.stateLimit = self.maxStates
        assumptions.prints = self.prints.isEmpty ? assumptions.prints : self.prints
        guard assumptions.prints.count <= Self.printLimit else {
            try self.refuse(
                "'--prints' can be given at most \(Self.printLimit) times, because each text is tried for every command"
            )
        }
        for text in self.begin {
            let (name, value) = try self.pair(text, "--begin", plan, nodes: nodes)
            assumptions.begin[name] = try value.split(separator: ",").map { word in
                guard let beginning = Assumptions.InitialState(rawValue: String(word)) else {
                    let known = Assumptions.InitialState.allCases.map(\.rawValue).joined(separator: ", ")
                    try self.refuse("'\(word)' is not one of \(known)")
                }
                return beginning
            }
        }
        return assumptions
    }

    private func number(_ number: Int?, _ option: String) throws -> Int? {
        guard let number, !(0...Int(FaultBudget.limit)).contains(number) else {
            return number
        }
        try self.refuse("\(option) must be from 0 to \(FaultBudget.limit), not \(number)")
    }

    private func pair(
        _ text: String,
        _ option: String,
        _ plan: Plan,
        nodes: [String] = []
    ) throws -> (name: String, value: String) {
        guard let equals = text.firstIndex(of: "="), text.index(after: equals) != text.endIndex else {
            try self.refuse("'\(option) \(text)' must have the form selection=value")
        }
        let name = String(text[..<equals])
        guard plan.selection(named: name) != nil || nodes.contains(name) else {
            let known = plan.selections.map(\.name).joined(separator: ", ")
            try self.refuse(
                "'\(plan.runbook)' has no selection '\(name)'; available: \(known.isEmpty ? "none" : known)"
            )
        }
        return (name, String(text[text.index(after: equals)...]))
    }

    private func refuse(_ text: String) throws -> Never {
        Terminal.printMessage(text)
        throw ExitCode.askedWrongly
    }

    // MARK: Graph output

    private func draw(_ report: VerificationReport, _ plan: Plan) throws {
        guard let graph = self.graph else {
            return
        }
        guard let trace = report.firstTrace else {
            Terminal.printMessage("'\(graph)' was not written, because there is no counterexample")
            return
        }
        let text = MermaidDrawing(of: PlanDrawing(of: plan)).text + "\n" + trace.mermaidClasses + "\n"
        guard let file = fopen(graph, "w") else {
            Terminal.printMessage("'\(graph)' cannot be written")
            throw ExitCode.weFailed
        }
        defer { fclose(file) }
        fputs(text, file)
    }
}
