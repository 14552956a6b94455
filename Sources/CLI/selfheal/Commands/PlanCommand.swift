// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import ControlAPI
import ControlService
import Glibc
import Monitoring
import RunActions
import RunCore
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import WatchSettings

struct PlanCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract:
            "Show a runbook's commands for each host, its approvals, and its shortest and longest duration.",
        discussion:
            "It is a dry run that contacts no host, so whatever a probe would find appears as its expression. With --expressions it also lists every step with its routes and time limit."
    )

    /// The length at which a condition is shortened.
    ///
    /// Commands are never shortened.
    fileprivate static let room = max(60, Terminal.width(of: STDOUT_FILENO) - 30)

    @Argument(help: "The runbook's name or file. With --server, only a name.")
    var file: String

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var remote: ServerOption

    @OptionGroup var cluster: ClusterOption

    @Option(name: .customLong("param"), help: "A parameter, as name=value. Repeatable.")
    var parameters: [String] = []

    @Option(help: "The output format.")
    var format = OutputFormat.text

    @OptionGroup var expressions: ExpressionsFlag

    func run() async throws {
        if let client = try self.remote.client() {
            let options = RunOptions(
                cluster: self.cluster.name,
                parameters: try self.parameters.namedValues(of: "--param")
            )
            return try await client.printPlan(
                of: self.file,
                options,
                showsExpressions: self.expressions.isSet,
                self.format
            )
        }
        let file = try self.configuration.runbookPath(for: self.file)
        let (all, incomplete) =
            try self.configuration.standalone(toRun: file).map { ($0, [IncompleteChannel]()) }
            ?? self.configuration.loadWithIncompleteChannels()
        let configuration = try all.selectingOrExit(self.cluster.name)
        var binding = try PreparedRun.load(
            file,
            run: RunID("plan"),
            parameters: self.parameters,
            configuration,
            incomplete: incomplete
        ).binding
        if let note = binding.assumeDirection(beside: try ParameterValues.parse(self.parameters, for: binding.plan)) {
            if self.format == .text { Terminal.printText(note) } else { Terminal.printMessage(note) }
        }
        let preview = PlanPreview(showing: binding)
        switch self.format {
        case .text: await self.printText(preview, binding, configuration)
        case .json:
            let limits = self.limits(of: preview, binding, configuration.watch)
            Terminal.output(preview.json(binding.plan, limits).prettyText)
        }
    }

    private func printText(_ preview: PlanPreview, _ binding: RunBinding, _ configuration: SelfhealConfiguration) async
    {
        let watch = configuration.watch
        let limits = watch.touch
        let plan = binding.plan
        Terminal.printText("\(plan.runbook): \(plan.title)")
        let clusters = RunClusters(of: binding).names(in: configuration)
        Terminal.printText(
            "\(clusters.count > 1 ? "clusters" : "cluster") \(clusters.joined(separator: ", ")), plan \(plan.digest)"
        )
        for lock in plan.hasComputedLocks ? binding.locks : [] {
            Terminal.printText("lock \(lock.name.printable)")
        }
        for setting in plan.settings ?? [] where !setting.value.text.isEmpty {
            Terminal.printText("setting \(setting.name): \(setting.value.text)")
        }
        Terminal.output("")
        let outline = await PlanOutline(of: binding, room: Self.room)
        Terminal.printText(outline.lines(listsAllSteps: self.expressions.isSet).joined(separator: "\n"))
        Terminal.output("")
        let gates = preview.steps.compactMap { step -> String? in
            guard case .approve(let action) = step.state.action else {
                return nil
            }
            return
                "\(step.state.origin == nil ? step.state.step.text : step.state.displayName): \(action.needed) of \(action.from.map(\.text).joined(separator: ", "))"
        }
        Terminal.printText("approvals: \(gates.isEmpty ? "none" : gates.joined(separator: "; "))")
        if let text = limits.text {
            let excess = self.excess(of: preview, binding, limits)
            let stop =
                excess.map { "; '\($0.step)' \($0.isCertain ? "stops" : "may stop") at \($0.node): \($0.reason)" } ?? ""
            Terminal.printText("limits: \(text)\(stop)")
        }
        for line in PlanGuards.lines(for: preview, of: binding, watch) {
            Terminal.printText("guard: \(line)")
        }
        let dominating = preview.dominating.map { ", mostly in '\($0)'" } ?? ""
        let why = plan.deadline.map { $0 < preview.worst ? " (its deadline is \($0))" : "" } ?? ""
        Terminal.printText("best time: \(preview.shortest), if nothing goes wrong")
        Terminal.printText("worst time: " + (preview.unboundedReason ?? "\(preview.longest)\(why)\(dominating)"))
    }
}

extension PlanCommand {
    private struct Excess {
        let step: StepName
        let node: NodeName
        let reason: String
        let isCertain: Bool
    }

    /// Returns the blast-radius limits and the first target that they would stop, or `null` if there are none.
    private func limits(of preview: PlanPreview, _ binding: RunBinding, _ watch: MonitorSettings) -> JSON {
        let limits = watch.touch
        let guards = PlanGuards.lines(for: preview, of: binding, watch)
        let number = { (limit: Int?) in limit.map { JSON.int(Int64($0)) } ?? .null }
        let excess = self.excess(of: preview, binding, limits).map { excess in
            JSON.object([
                JSONMember("step", .string(excess.step.text)), JSONMember("target", .string(excess.node.text)),
                JSONMember("reason", .string(excess.reason)), JSONMember("certain", .bool(excess.isCertain)),
            ])
        }
        return .object([
            JSONMember("targets_per_run", number(limits.perRun)),
            JSONMember("targets_per_failure_domain", number(limits.perDomain)),
            JSONMember("targets_of_all_runs", number(limits.together?.targets)),
            JSONMember("targets_of_all_runs_per_failure_domain", number(limits.together?.perDomain)),
            JSONMember("within_milliseconds", .int(limits.together?.window.count ?? 0)),
            JSONMember("stops_at", excess ?? .null), JSONMember("guards", .array(guards.map { .string($0) })),
        ])
    }

    /// Finds the first known target that the limits would stop, or else the first possible target that they could stop.
    private func excess(
        of preview: PlanPreview,
        _ binding: RunBinding,
        _ limits: BlastRadiusLimits
    ) -> Excess? {
        for isCertain in [true, false] {
            var touched: Set<NodeName> = []
            for step in preview.steps where step.state.action.acting?.effect.isMutating ?? false {
                if case .computed = step.targets, isCertain {
                    continue
                }
                for node in step.targets?.candidates ?? [] where !touched.contains(node) {
                    let cluster = binding.inventory[node]?.cluster
                    let alike = touched.filter { binding.inventory[$0]?.cluster == cluster }
                    if let reason = limits.refusal(of: node, after: alike, in: binding.inventory) {
                        return Excess(step: step.state.step, node: node, reason: reason, isCertain: isCertain)
                    }
                    touched.insert(node)
                }
            }
        }
        return nil
    }
}

extension Action.Command {
    fileprivate func json(with setting: Action.Setting) -> [JSONMember] {
        func masked(_ text: String) -> JSON { .string(text.maskingCredentialsInCode) }
        let environment = setting.environment.map { variable in
            let value = variable.value.maskingCredentials(asValueOf: variable.name)
            return JSONMember(variable.name, .string(value))
        }
        let script = setting.scriptFile.map { file -> JSON in
            [
                "path": .string(file.path), "args": .array(file.arguments.map(masked)),
                "files": .object(file.neighbours.map { JSONMember($0.path, masked($0.text)) }),
            ]
        }
        return [
            JSONMember("command", masked(setting.file?.summary ?? self.text)),
            setting.become.map { JSONMember("become", .string($0.user)) },
            setting.toolSite.map { JSONMember("uses", .string($0.summary)) },
            setting.toolSite.map { JSONMember("local", .bool($0.isLocal)) },
            setting.file?.mode.map { JSONMember("mode", .string($0)) },
            setting.directory.map { JSONMember("cwd", .string($0)) },
            environment.isEmpty ? nil : JSONMember("env", .object(environment)),
            setting.input.map { JSONMember("stdin", masked($0.value)) },
            script.map { JSONMember("script_file", $0) },
        ].compactMap { $0 }
    }
}

extension PlanPreview {
    func json(_ plan: Plan, _ limits: JSON) -> JSON {
        let steps = self.steps.map { step -> JSON in
            let commands = step.commands.map { command -> JSON in
                let target = JSONMember("target", command.target.map { .string($0.text) } ?? .null)
                return JSON.object([target] + command.command.json(with: command.setting))
            }
            var members = [
                JSONMember("step", .string(step.state.step.text)), JSONMember("verb", .string(step.state.action.verb)),
                JSONMember("line", .int(Int64(step.state.place.line))), JSONMember("depth", .int(Int64(step.depth))),
                JSONMember("best_ms", .int(step.best.count)),
                JSONMember("worst_ms", step.worst == Self.endless ? .null : .int(step.worst.count)),
                JSONMember("commands", .array(commands)),
            ]
            members.append(JSONMember("region", .string(plan[step.region].role.rawValue)))
            if case .forEach = step.state.action {
                members.append(JSONMember("elements_at_most", step.elements.map { .int(Int64($0)) } ?? .null))
            }
            if let action = step.state.action.acting {
                members.append(JSONMember("effect", .string(action.effect.rawValue)))
            }
            if let words = step.probeCommand {
                members.append(JSONMember("probe_command", .string(ShellWords.join(words))))
                if !step.probeSites.isEmpty {
                    members.append(JSONMember("probe_runs_on", .array(step.probeSites.map { .string($0) })))
                }
                if case .user(let become)? = step.state.action.probe?.become {
                    members.append(JSONMember("probe_become", .string(become.user)))
                }
            }
            switch step.targets {
            case .nodes(let nodes): members.append(JSONMember("targets", .array(nodes.map { .string($0.text) })))
            case .computed(let expression, let most, let candidates):
                members.append(JSONMember("targets_among", .array(candidates.map { .string($0.text) })))
                members.append(JSONMember("targets_expression", .string(expression)))
                members.append(JSONMember("targets_at_most", .int(Int64(most))))
                let possible = step.possible.map { command -> JSON in
                    let targets = JSONMember("targets_among", .array(command.targets.map { .string($0.text) }))
                    return .object([targets] + command.command.json(with: command.setting))
                }
                members.append(JSONMember("possible_commands", .array(possible)))
            case nil: break
            }
            return .object(members)
        }
        let description = plan.description.map { [JSONMember("description", .string($0))] } ?? []
        return .object(
            [
                JSONMember("runbook", .string(plan.runbook)), JSONMember("digest", .string(plan.digest)),
                JSONMember("best_ms", .int(self.shortest.count)),
                JSONMember("worst_ms", self.longest == Self.endless ? .null : .int(self.longest.count)),
                JSONMember("dominating_step", self.dominating.map { .string($0.text) } ?? .null),
                JSONMember("limits", limits), JSONMember("steps", .array(steps)),
            ] + description
        )
    }
}

extension String {
    /// A description for the terminal, marked so that its lines cannot be mistaken for steps.
    var asParagraphs: String {
        let lines = self.printableLines.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.dropLast(lines.last == "" ? 1 : 0).map { $0.isEmpty ? "|" : "| \($0)" }.joined(separator: "\n")
    }
}
