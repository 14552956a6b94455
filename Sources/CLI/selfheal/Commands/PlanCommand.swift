// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Glibc
import Monitoring
import RunCore
import RunPlan
import RunReports
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

struct PlanCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract:
            "Show a runbook's commands for each host, its approvals, and its shortest and longest duration.",
        discussion:
            "No host is contacted. Commands are shown whole; a value that is known only at run time appears as its expression."
    )

    /// The length at which a condition is shortened.
    ///
    /// Commands are never shortened.
    fileprivate static let room = max(60, Terminal.width(of: STDOUT_FILENO) - 30)

    @Argument(help: "The runbook's file.")
    var file: String

    @OptionGroup var configuration: ConfigurationOption

    @OptionGroup var cluster: ClusterOption

    @Option(name: .customLong("param"), help: "A parameter, as name=value. Repeatable.")
    var parameters: [String] = []

    @Option(help: "The output format.")
    var format = OutputFormat.text

    func run() async throws {
        let (all, incomplete) =
            try self.configuration.standalone(toRun: self.file).map { ($0, [IncompleteChannel]()) }
            ?? self.configuration.loadWithIncompleteChannels()
        let configuration = try all.selectingOrExit(self.cluster.name)
        let fitting = try PreparedRun.load(
            self.file,
            run: RunID("plan"),
            parameters: self.parameters,
            configuration,
            incomplete: incomplete
        )
        switch self.format {
        case .text: self.printText(fitting.preview, fitting.binding, configuration)
        case .json:
            let limits = self.limits(of: fitting.preview, fitting.binding, configuration.watch)
            Terminal.output(fitting.preview.json(fitting.binding.plan, limits).prettyText)
        }
    }

    private func printText(_ preview: PlanPreview, _ binding: RunBinding, _ configuration: SelfhealConfiguration) {
        let watch = configuration.watch
        let limits = watch.touch
        let plan = binding.plan
        Terminal.output("\(plan.runbook): \(plan.title)")
        let clusters = RunClusters(of: binding).names(in: configuration)
        Terminal.output(
            "\(clusters.count > 1 ? "clusters" : "cluster") \(clusters.joined(separator: ", ")), plan \(plan.digest)"
        )
        for setting in plan.settings ?? [] {
            Terminal.output("setting \(setting.name): \(setting.value.text)")
        }
        Terminal.output("")
        for (index, step) in preview.steps.enumerated() {
            let isOther = index > 0 && plan[step.region].role != plan[preview.steps[index - 1].region].role
            if let title = plan[step.region].role.title, isOther {
                Terminal.output("\n\(title)")
            }
            let indent = String(repeating: "    ", count: step.depth)
            Terminal.output("\(indent)\(step.heading)")
            for line in step.details + step.routes(in: plan) {
                // The further lines of a multi-line argument must not look like steps.
                let parts = line.printableLines.split(separator: "\n", omittingEmptySubsequences: false)
                Terminal.output("\(indent)    \(parts.joined(separator: "\n\(indent)            | "))")
            }
        }
        Terminal.output("")
        let gates = preview.steps.compactMap { step -> String? in
            guard case .approve(let action) = step.state.action else {
                return nil
            }
            return "\(step.state.step): \(action.needed) of \(action.from.map(\.text).joined(separator: ", "))"
        }
        Terminal.output("approvals: \(gates.isEmpty ? "none" : gates.joined(separator: "; "))")
        if let text = limits.text {
            let excess = self.excess(of: preview, binding, limits)
            let stop =
                excess.map { "; '\($0.step)' \($0.isCertain ? "stops" : "may stop") at \($0.node): \($0.reason)" } ?? ""
            Terminal.output("limits: \(text)\(stop)")
        }
        for line in PlanGuards.lines(for: preview, of: binding, watch) {
            Terminal.output("guard: \(line)")
        }
        let dominating = preview.dominating.map { ", mostly in '\($0)'" } ?? ""
        let why = plan.deadline.map { $0 < preview.worst ? " (its deadline is \($0))" : "" } ?? ""
        Terminal.output("best time: \(preview.shortest), if nothing goes wrong")
        Terminal.output("worst time: " + (preview.unboundedReason ?? "\(preview.longest)\(why)\(dominating)"))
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

extension PlanPreview.Step {
    var heading: String {
        let effect: String
        switch self.state.action {
        case .run, .request:
            let kind = self.state.action.acting?.effect ?? .changes
            effect = kind.isMutating ? "  CHANGES: \(kind.rawValue)" : "  reads"
        case .probe, .wait: effect = "  reads"
        case .call(let action): effect = "  of \(action.runbook)"
        case .parallel(let action):
            let needed = action.join.needed(of: action.branches.count)
            effect = "  \(needed) of \(action.branches.map(\.name).joined(separator: ", "))"
        case .approve, .notify, .choose, .forEach, .set, .pause, .finish: effect = ""
        }
        let bound = self.worst == PlanPreview.endless ? "  no time limit" : "  at most \(self.worst)"
        let time = self.worst == .zero ? "" : bound
        let title = self.state.title.map { "  \($0)" } ?? ""
        return "\(self.state.step) (\(self.state.action.verb), line \(self.state.place.line))\(effect)\(time)\(title)"
    }

    var details: [String] {
        var lines: [String] = []
        if self.isUndo {
            lines.append("undo    runs if the run fails and is rolled back")
        }
        if let when = self.state.when {
            lines.append("when    \(when.text.shortened(to: PlanCommand.room))")
        }
        switch self.targets {
        case .nodes(let nodes):
            if self.commands.isEmpty {
                lines.append(
                    "on      \(nodes.isEmpty ? "no node: refused" : nodes.map(\.text).joined(separator: ", "))"
                )
            }
        case .computed(let expression, let most, _):
            lines.append("on      \(expression.shortened(to: PlanCommand.room)), at most \(most.counted("node"))")
            for command in self.possible {
                let who = command.targets.map(\.text).joined(separator: ", ")
                lines.append("send    \(who), if selected: \(command.command.line(with: command.setting))")
            }
        case nil:
            if case .forEach(let loop) = self.state.action {
                let count = self.elements.map { $0 == 1 ? "1 element" : "\($0) elements" } ?? "number known at run time"
                lines.append("for     \(loop.elements.text.shortened(to: PlanCommand.room)): \(count)")
            }
        }
        for command in self.commands {
            lines.append(
                "send    \(command.target?.text ?? "this machine"): \(command.command.line(with: command.setting))"
            )
        }
        if case .run(let action) = self.state.action, case .script(let script, _) = action.command {
            let body = script.dropLast(script.hasSuffix("\n") ? 1 : 0)
            lines += body.split(separator: "\n", omittingEmptySubsequences: false).map { "        | \($0)" }
        }
        if let words = self.probeCommand {
            let verb = self.state.action.acting == nil ? "probe " : "verify"
            let user =
                if case .user(let become)? = self.state.action.probe?.become { " (as user \(become.user))" } else { "" }
            lines.append("\(verb)  ssh: \(ShellWords.join(words))\(user)")
        }
        if case .run(let action) = self.state.action, (self.targets?.most ?? 0) > 1 {
            let alone = self.state.require == nil || action.batch.size == .number(1)
            lines.append("batch   \(action.batch.summary)\(alone ? "" : "; one at a time, because of 'require'")")
        }
        if let require = self.state.require {
            lines.append("only if \(require.text.shortened(to: PlanCommand.room))")
        }
        if case .approve(let action) = self.state.action {
            let who = action.from.map(\.text).joined(separator: ", ")
            lines.append(
                "needs   \(action.needed.counted("approval")) from \(who); \(action.onTimeout.rawValue) "
                    + "after \(action.timeout) without an answer"
            )
            for input in action.inputs ?? [] {
                lines.append("asks    \(input.valuesFrom.map { "\(input.name): one of \($0.text)" } ?? input.line)")
            }
        }
        if case .notify(let action) = self.state.action {
            lines.append("notify  \(action.channels.joined(separator: ", "))")
        }
        return lines
    }
}

extension PlanPreview.Step {
    /// Describes the step's routes, except those to the next step.
    func routes(in plan: Plan) -> [String] {
        func name(_ destination: Destination) -> String {
            switch destination {
            case .state(let index): plan[self.region].states[index].step.text
            case .end: "the end"
            case .fail: "the run fails"
            }
        }
        var lines: [String] = []
        if case .choose(let action) = self.state.action {
            lines += action.branches.map {
                "->      \(name($0.next))  if \($0.when.text.shortened(to: PlanCommand.room))"
            }
            lines.append("->      \(name(action.otherwise))  otherwise")
            if let unknown = action.ifUnknown {
                lines.append("->      \(name(unknown))  if a condition is unknown")
            }
        }
        let routes = self.state.routes
        let others = [
            ("refused", routes.refused), ("timed out", routes.timedOut), ("failed", routes.failed),
            ("in doubt", routes.inDoubt ?? .fail),
        ].filter { $0.1 != .fail && $0.1 != routes.succeeded }
        var shown: [Destination] = []
        for (_, destination) in others where !shown.contains(destination) {
            shown.append(destination)
            let causes = others.filter { $0.1 == destination }.map(\.0).joined(separator: ", ")
            lines.append("->      \(name(destination))  if \(causes)")
        }
        return lines
    }
}

extension RegionRole {
    /// The heading for steps that run outside the normal order.
    fileprivate var title: String? {
        switch self {
        case .main, .loop, .branch, .called, .undo: nil
        case .onFailure: "on_failure: if the run fails"
        case .finally: "finally: however the run ends"
        }
    }
}

extension Action.Command {
    fileprivate func line(with setting: Action.Setting) -> String {
        self.headline + (setting.details.isEmpty ? "" : "  (\(setting.details.joined(separator: ", ")))")
    }

    fileprivate func json(with setting: Action.Setting) -> [JSONMember] {
        let environment = setting.environment.map { JSONMember($0.name, .string($0.value)) }
        return [
            JSONMember("command", .string(self.text)), setting.become.map { JSONMember("become", .string($0.user)) },
            setting.directory.map { JSONMember("cwd", .string($0)) },
            environment.isEmpty ? nil : JSONMember("env", .object(environment)),
            setting.input.map { JSONMember("stdin", .string($0.value)) },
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
        return .object([
            JSONMember("runbook", .string(plan.runbook)), JSONMember("digest", .string(plan.digest)),
            JSONMember("best_ms", .int(self.shortest.count)),
            JSONMember("worst_ms", self.longest == Self.endless ? .null : .int(self.longest.count)),
            JSONMember("dominating_step", self.dominating.map { .string($0.text) } ?? .null),
            JSONMember("limits", limits), JSONMember("steps", .array(steps)),
        ])
    }
}
