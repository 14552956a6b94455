// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import ControlAPI
import Monitoring
import RunPlan
import RunReports
import RunVocabulary
import RunbookCompiler
import RunbookSource
package import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

/// Builds the run of an ad-hoc command.
///
/// The command becomes the text of a runbook, so that the compiler checks it and finds its known effect as for any other.
extension ManualRunOrder {
    /// The maximum size of the program and its arguments together.
    private static let commandBytes = 16 << 10
    private static let titleLength = 80
    private static let parameterLength = 500

    /// Creates the run of a command in a configuration whose cluster is selected.
    package init(_ order: AdHocOrder, in configuration: SelfhealConfiguration) throws(ControlFailure) {
        guard order.command.first?.isEmpty == false else {
            throw ControlFailure(.invalid, "the command is empty; give a program and its arguments")
        }
        guard order.command.reduce(0, { $0 + $1.utf8.count + 1 }) <= Self.commandBytes else {
            throw ControlFailure(.invalid, "the command is longer than \(Self.commandBytes) bytes; use a runbook")
        }
        guard !order.command.contains(where: { $0.utf8.contains(0) }) else {
            throw ControlFailure(.invalid, "the command contains a NUL byte, which no program can receive")
        }
        // A runbook's timeout may also be an expression.
        if let timeout = order.timeout, Milliseconds(text: timeout) == nil {
            throw ControlFailure(.invalid, "the timeout must be a duration such as 30s or 5m")
        }
        // So may the keys of its batch.
        for (name, count) in [("batch size", order.batch), ("number of failures", order.maxFailures)] {
            if let count, Int(count.last == "%" ? count.dropLast() : count[...]) == nil {
                throw ControlFailure(.invalid, "the \(name) must be a number or a percentage, such as 2 or 25%")
            }
        }
        if let pause = order.pause, Milliseconds(text: pause) == nil {
            throw ControlFailure(.invalid, "the pause must be a duration such as 30s or 5m")
        }
        try configuration.requireDeclaredCluster(for: nil)
        let nodes = try order.selectedNodes(in: configuration.inventory)
        var source = order.runbookText(for: nodes, batch: order.batch)
        var plan = try Self.compile(source)
        let isMutating = plan.states.contains { $0.state.action.acting?.effect.isMutating ?? false }
        if isMutating {
            try Self.require(nodes, within: configuration.watch.touch.unattended, in: configuration.inventory)
        } else if order.batch == nil {
            source = order.runbookText(for: nodes, batch: "100%")
            plan = try Self.compile(source)
        }
        let line = order.commandLine
        plan.runbook = Plan.adHocRunbook
        plan.title = "\(line.shortened(to: Self.titleLength)) on \(nodes.abbreviatedList)"
        // The step does not read them. They describe the run, and tell the daemon which runs repeat each other.
        let parameters = [("command", line), ("selection", order.selectionText)]
        plan.parameters = parameters.map {
            PlanParameter(name: $0.0, kind: .string, defaultValue: nil, description: nil)
        }
        self.init(
            plan: plan,
            parameters: Dictionary(parameters.map { ($0.0, Fact.string($0.1.shortened(to: Self.parameterLength))) }) {
                $1
            },
            secrets: nil,
            source: source,
            isAnyway: order.force == true || !isMutating
        )
        self.cluster = configuration.inventory.home
        self.holds = HoldChoices(
            overrides: order.force ?? false,
            skipsHeld: order.skipHeld ?? false,
            excluded: order.exclude ?? []
        )
    }

    private static func compile(_ source: String) throws(ControlFailure) -> Plan {
        let checked = CheckedRunbook(path: "selfheal exec", text: source)
        guard let plan = checked.plan else {
            let errors = checked.diagnostics.filter { $0.severity == .error }
            // A command line has no place for a waiver, or for a 'script'.
            let help =
                errors.first?.isWaivableError == true
                ? "write the command for a shell, as in: -- sh -c 'ls /tmp/*.gz'" : errors.first?.help
            throw ControlFailure(.invalid, errors.map(\.message).joined(separator: "; "), help: help)
        }
        return plan
    }

    /// Refuses at once a command that the guard rails would stop halfway.
    private static func require(
        _ nodes: [NodeName],
        within limits: BlastRadiusLimits,
        in inventory: Inventory
    ) throws(ControlFailure) {
        var changed: Set<NodeName> = []
        for node in nodes {
            guard limits.refusal(of: node, after: changed, in: inventory) == nil else {
                throw ControlFailure(
                    .invalid,
                    "the command would change \(nodes.count.counted("node")), which exceeds the blast-radius limits: "
                        + (limits.text ?? ""),
                    help: "select fewer nodes, or write a runbook"
                )
            }
            changed.insert(node)
        }
    }
}

extension AdHocOrder {
    fileprivate func selectedNodes(in inventory: Inventory) throws(ControlFailure) -> [NodeName] {
        let (names, labels) = (Set(self.nodes ?? []), self.labels ?? [:])
        guard !names.isEmpty || self.role != nil || !labels.isEmpty else {
            throw ControlFailure(.invalid, "no nodes are selected; give their names, a role or a label")
        }
        if let unknown = names.sorted().first(where: { inventory[NodeName($0)] == nil }) {
            throw ControlFailure(
                .invalid,
                "cluster \(inventory.clusterName) has no node '\(unknown.printable)'",
                help: DidYouMean.help(for: unknown, among: inventory.nodes.map(\.name.text))
            )
        }
        let nodes = inventory.nodes.filter { node in
            (names.isEmpty || names.contains(node.name.text)) && (self.role.map(node.roles.contains) ?? true)
                && labels.allSatisfy { node.labels[$0.key] == $0.value }
        }
        guard !nodes.isEmpty else {
            throw ControlFailure(.invalid, "no node of cluster \(inventory.clusterName) matches \(self.selectionText)")
        }
        return nodes.map(\.name)
    }

    fileprivate var selectionText: String {
        let names = Set(self.nodes ?? []).sorted().map { "node \($0)" }
        let labels = (self.labels ?? [:]).sorted { $0.key < $1.key }.map { "label \($0.key)=\($0.value)" }
        return (names + (self.role.map { ["role \($0)"] } ?? []) + labels).joined(separator: ", ").printable
    }

    /// The command as a shell would need it, on one line.
    fileprivate var commandLine: String {
        self.command.map { word in
            let isPlain = !word.isEmpty && word.allSatisfy { $0.isLetter || $0.isNumber || "%+,-./:=@_".contains($0) }
            return isPlain ? word : "'\(word.replacing("'", with: #"'\''"#))'"
        }
        .joined(separator: " ").printable
    }

    fileprivate func runbookText(for nodes: [NodeName], batch size: String?) -> String {
        func literals(_ words: [String]) -> String {
            words.map { CELTemplate.literal($0).text.yamlScalar }.joined(separator: ", ")
        }
        func pairs(_ values: KeyValuePairs<String, String?>) -> [String] {
            values.compactMap { key, value in value.map { "\(key): \($0.yamlValue)" } }
        }
        let batch = pairs(["size": size, "pause": self.pause, "max_failures": self.maxFailures])
        let run =
            ["targets: selected", "command: [\(literals(self.command))]"] + pairs(["effect": self.effect])
            + (batch.isEmpty ? [] : ["batch: { \(batch.joined(separator: ", ")) }"])
        let lines =
            ["runbook: exec", "targets:", "  selected: { nodes: [\(literals(nodes.map(\.text)))] }", "steps:"]
            + ["  - id: exec", "    run:"] + run.map { "      \($0)" }
            + pairs(["timeout": self.timeout]).map { "    \($0)" }
        return lines.joined(separator: "\n") + "\n"
    }
}

extension String {
    /// The text as a quoted YAML scalar of printable ASCII.
    fileprivate var yamlScalar: String {
        let parts = self.unicodeScalars.map { scalar -> String in
            guard (0x20..<0x7F).contains(scalar.value) else {
                let digits = String(scalar.value, radix: 16)
                return "\\U\(String(repeating: "0", count: 8 - digits.count))\(digits)"
            }
            return scalar == "\"" || scalar == "\\" ? "\\\(scalar)" : String(scalar)
        }
        return "\"\(parts.joined())\""
    }

    /// A word, number or duration as a YAML value; anything else is quoted, so that it stays one value.
    ///
    /// It is a literal even where a runbook may have an expression.
    fileprivate var yamlValue: String {
        self.wholeMatch(of: /[0-9a-z][0-9a-z_.%]*/) == nil ? CELTemplate.literal(self).text.yamlScalar : self
    }
}
