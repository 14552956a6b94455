// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
import RunVocabulary
package import SelfhealConfiguration

/// A place where a runbook needs something that the configuration lacks.
package struct PreflightProblem: Hashable, Sendable {
    /// An entry that the configuration lacks.
    package enum Lack: Hashable, Sendable {
        case ssh
        case service(String)
        case channel(String)
        case approver(Approver)
    }

    /// Set if adding this entry fixes the problem.
    package var lack: Lack?
    /// `nil` for the runbook as a whole, such as its `targets`.
    package var place: Place?
    /// The selection concerned, if any.
    package var selection: String?
    /// The name in the step or selection that the configuration does not define.
    package var word: String?
    package var message: String
    package var help: String
    /// Whether it may turn out not to matter.
    package var isWarning = false
    /// Whether it is about the approvers of a gate.
    package var concernsApprovers = false

    package init(place: Place? = nil, selection: String? = nil, word: String? = nil, message: String, help: String) {
        self.place = place
        self.selection = selection
        self.word = word
        self.message = message
        self.help = help
    }
}

/// Checks a runbook against the configuration before a run starts.
///
/// The run would hit the same problems, but one at a time and during an incident.
package struct Preflight {
    package enum Purpose: Hashable, Sendable {
        case run
        case dryRun
        /// No run is being started, so a trigger may still supply parameters.
        case check
    }

    private let preview: PlanPreview
    private let binding: RunBinding
    private let people: [Person]
    private let channels: [String]
    private let purpose: Purpose

    package init(
        _ preview: PlanPreview,
        of binding: RunBinding,
        people: [Person],
        channels: [String],
        for purpose: Purpose = .run
    ) {
        var binding = binding
        binding.countApprovers(among: people)
        self.preview = preview
        self.binding = binding
        self.purpose = purpose
        self.people = people
        self.channels = channels
    }

    /// The entries in runbook order.
    package var mismatches: [PreflightProblem] {
        // Other problems would only follow from a wrong node.
        guard self.wrongNodes.isEmpty else {
            return self.wrongNodes
        }
        return self.binding.plan.selections.filter { $0.parameter == nil }.flatMap(self.mismatches)
            + self.unknownClusters
            + self.unnamedLocks
            + self.stepMismatches + self.refusedCalls + self.emptyValues + self.unknownReportChannels
    }

    private var wrongNodes: [PreflightProblem] {
        self.binding.plan.parameters.compactMap { parameter in
            self.binding.parameters[parameter.name].flatMap { parameter.problem(with: $0, in: self.binding.inventory) }
                .map {
                    PreflightProblem(selection: parameter.selection?.name, message: $0, help: "name an available node")
                }
        }
    }

    /// Whether every parameter has a value, which is not so when a runbook is only checked.
    private var hasAllValues: Bool {
        self.binding.plan.parameters.allSatisfy { $0.kind == .secret || self.binding.parameters[$0.name] != nil }
    }

    private var unnamedLocks: [PreflightProblem] {
        let help = "check the parameters and settings that the name uses"
        return self.hasAllValues
            ? self.binding.lockProblem.map { [PreflightProblem(message: $0, help: help)] } ?? [] : []
    }

    private var unknownReportChannels: [PreflightProblem] {
        self.problems(withChannels: self.binding.plan.reportChannels).map {
            var problem = PreflightProblem(word: $0.word, message: $0.message, help: $0.help)
            problem.lack = $0.lack
            return problem
        }
    }

    private var refusedCalls: [PreflightProblem] {
        self.preview.refusedCalls.map { PreflightProblem(place: $0.place, message: $0.reason, help: $0.help) }
    }

    /// A value is only a warning while no run is being started, because the caller may give another one.
    private var emptyValues: [PreflightProblem] {
        self.bindingBeforeTrigger.emptinessRefusals.map { refusal in
            let help =
                refusal.isOfSelection
                ? "correct the selector under 'targets', or the nodes' roles and labels"
                : "give the value, or skip the step with 'when' if it is empty"
            var problem = PreflightProblem(place: refusal.place, message: refusal.message, help: help)
            problem.isWarning = self.purpose == .check && !refusal.isOfSelection
            return problem
        }
    }

    // MARK: Nodes

    private func mismatches(of selection: Selection) -> [PreflightProblem] {
        var inventory = self.binding.inventory
        if inventory.members != nil, selection.cluster == nil {
            inventory.nodes = inventory.nodes.filter { [home = inventory.home] in $0.cluster == home }
        }
        var mismatches = self.clusterMismatch(of: selection).map { [$0] } ?? []
        for name in self.preview.unknownNodes(of: selection) {
            mismatches.append(
                self.mismatch(
                    of: selection,
                    "'\(selection.name)' names the node '\(name)', which is not in the configuration",
                    self.knownNodes,
                    word: "\(name)"
                )
            )
        }
        if let role = selection.role, !inventory.nodes.contains(where: { $0.roles.contains(role) }) {
            let known = Set(inventory.nodes.flatMap(\.roles)).sorted().joined(separator: ", ")
            let message = "'\(selection.name)' is empty: no node has the role '\(role)'"
            let steps = self.preview.steps.filter {
                self.hasNoTarget($0) && $0.state.action.selection == selection.name
            }
            let named = steps.prefix(Self.maxNamedSteps).map(\.state.step.text).joined(separator: ", ")
            let more = steps.count > Self.maxNamedSteps ? ", …" : ""
            let lacking = steps.isEmpty ? "" : ", but these steps need a target: \(named)\(more)"
            var mismatch = self.mismatch(
                of: selection,
                message + lacking,
                known.isEmpty
                    ? "add a node under 'cluster.nodes', as in: { name: NAME, host: HOST, roles: [\(role)] }"
                    : "available roles: \(known)",
                word: role
            )
            mismatch.isWarning = steps.isEmpty
            // A Kafka cluster has ZooKeeper or controllers, so a runbook for both modes always has one empty selection.
            let modes = RoleTraits.quorumNames
            let otherMode = modes.contains(role) ? modes.first { $0 != role } : nil
            if !steps.isEmpty || !inventory.nodes.contains(where: { $0.roles.contains { $0 == otherMode } }) {
                mismatches.append(mismatch)
            }
        } else if mismatches.isEmpty, let labels = self.preview.unmatchedLabels(of: selection) {
            mismatches.append(self.mismatch(of: selection, lacking: labels, among: inventory.nodes))
        }
        return mismatches
    }

    private func mismatch(of selection: Selection, lacking labels: [String], among nodes: [Node]) -> PreflightProblem {
        let keys = (selection.labels ?? []).map(\.name)
        let known = Set(nodes.flatMap { node in keys.compactMap { key in node.labels[key].map { "\(key)=\($0)" } } })
        let shown = known.sorted().prefix(Self.maxNamedLabels).joined(separator: ", ")
        var mismatch = self.mismatch(
            of: selection,
            "'\(selection.name)' is empty: no node that it selects has \(labels.joined(separator: " and "))",
            known.isEmpty ? "add 'labels' to its nodes in the configuration" : "available labels: \(shown)",
            word: selection.labels?.first?.value.text ?? ""
        )
        mismatch.isWarning = !self.preview.steps.contains {
            self.hasNoTarget($0) && $0.state.action.selection == selection.name
        }
        return mismatch
    }

    private static let maxNamedLabels = 20

    /// With one cluster a name is a datacenter, which may be empty like that of the key `datacenter`.
    private func clusterMismatch(of selection: Selection) -> PreflightProblem? {
        let inventory = self.binding.inventory
        guard let members = inventory.members, let (name, scope) = self.preview.cluster(of: selection) else {
            return nil
        }
        let start = "'\(selection.name)' selects from '\(name)', which"
        switch scope {
        case .ambiguous(let clusters):
            let message = "\(start) is a datacenter of several clusters"
            return self.mismatch(
                of: selection,
                message,
                "name one of them: \(clusters.joined(separator: ", "))",
                word: name
            )
        case .datacenter(let datacenter, _) where !inventory.nodes.contains(where: { $0.datacenter == datacenter }):
            let help = "available clusters: \(members.map(\.clusterName).joined(separator: ", "))"
            return self.mismatch(
                of: selection,
                "\(start) is not a cluster or a datacenter with nodes",
                help,
                word: name
            )
        case .all, .cluster, .datacenter: return nil
        }
    }

    private func mismatch(of selection: Selection, _ message: String, _ help: String, word: String) -> PreflightProblem
    {
        PreflightProblem(place: nil, selection: selection.name, word: word, message: message, help: help)
    }

    private var unknownClusters: [PreflightProblem] {
        let known = (self.binding.inventory.clusters ?? []).map(\.key)
        let list = known.isEmpty ? "the configuration has no clusters" : "available: \(known.joined(separator: ", "))"
        return (self.binding.plan.clusters ?? []).filter { !known.contains($0.name) }.map { cluster in
            PreflightProblem(
                place: cluster.place,
                message: "the configuration has no cluster '\(cluster.name)'",
                help: "write 'clusters: { \(cluster.name): { id: … } }' there; \(list)"
            )
        }
    }

    private var knownNodes: String {
        self.binding.inventory.nodes.isEmpty
            ? "the configuration has no nodes"
            : "available nodes: \(self.binding.inventory.nodes.map(\.name.text).joined(separator: ", "))"
    }

    private var stepMismatches: [PreflightProblem] {
        let steps = self.preview.steps
        let approvers = steps.map { self.approverProblems(of: $0.state) }
        let reach = approvers.allSatisfy(\.isEmpty) ? nil : GateReach(of: self.bindingBeforeTrigger)
        return steps.indices.flatMap { index -> [PreflightProblem] in
            let graded = approvers[index].map { self.graded($0, reach?.prospect(ofStepAt: index) ?? .certain) }
            return self.mismatches(of: steps[index], approvers: graded)
        }
    }

    private func mismatches(of step: PlanPreview.Step, approvers: [Problem]) -> [PreflightProblem] {
        let state = step.state
        var found: [Problem] = []
        // An empty selection has already been reported once for all steps.
        if self.hasNoTarget(step),
            !self.binding.plan.selections.contains(where: { $0.name == state.action.selection && $0.parameter == nil })
        {
            let help = "a step without targets is refused; to run it only where needed, add when: size(LIST) > 0"
            found.append(Problem("'\(state.step)' has no target: the list is empty", help))
        }
        switch state.action {
        case .run(let action): found += self.problems(with: action, step)
        case .approve(let action):
            found += self.problems(withChannels: action.channels) + approvers
        case .confirm(let action):
            found += self.problems(withChannels: action.channels) + self.problems(withPeople: action.from)
        case .notify(let action): found += self.problems(withChannels: action.channels)
        case .probe(let action): found += self.problems(with: action.probe, step)
        case .wait(let action): found += self.problems(with: action.probe, step)
        case .request, .choose, .parallel, .forEach, .call, .set, .pause, .finish: break
        }
        for ask in state.asks ?? [] {
            found += self.problems(withChannels: ask.channels) + self.problems(withPeople: ask.from)
        }
        return found.map { problem in
            var mismatch = PreflightProblem(
                place: step.caller?.place ?? state.place,
                word: problem.word,
                message: problem.message + (step.caller.map { " (in the called runbook '\($0.runbook)')" } ?? ""),
                help: problem.help
            )
            mismatch.isWarning = problem.isWarning || self.handlesRefusal(step)
            mismatch.concernsApprovers = problem.concernsApprovers
            mismatch.lack = problem.lack
            return mismatch
        }
    }

    /// Whether the step is a command that only some runs send, and that has its own `if_refused`.
    ///
    /// The runs that do not need such a step must not be kept from starting by it.
    private func handlesRefusal(_ step: PlanPreview.Step) -> Bool {
        guard case .run = step.state.action, case .computed? = step.targets else {
            return false
        }
        return step.state.routes.refused != step.state.routes.failed
    }

    /// The maximum number of steps to name for an empty selection.
    private static let maxNamedSteps = 3

    private func hasNoTarget(_ step: PlanPreview.Step) -> Bool {
        if case .nodes(let nodes) = step.targets {
            nodes.isEmpty && step.state.when == nil && !self.isLoop(step.state)
        } else {
            false
        }
    }

    /// Whether the step is a loop, for which only an unmatched selector is a problem.
    private func isLoop(_ state: PlanState) -> Bool {
        if case .forEach = state.action { true } else { false }
    }

    private struct Problem {
        var message: String
        let help: String
        var isWarning = false
        var concernsApprovers = false
        /// The offending word in the step, if there is one.
        let word: String?
        let lack: PreflightProblem.Lack?

        init(_ message: String, _ help: String, word: String? = nil, lack: PreflightProblem.Lack? = nil) {
            self.lack = lack
            self.message = message
            self.help = help
            self.word = word
        }
    }

    private func problems(with probe: ProbeSpecification, _ step: PlanPreview.Step) -> [Problem] {
        if probe.descriptor == .kubernetes, self.binding.inventory.kubernetes == nil {
            let help = "write 'kubernetes: { in_cluster: true }' or 'kubernetes: { kubeconfig: PATH }' there"
            return [Problem("the address of the Kubernetes API is not configured", help)]
        }
        if case .generic(let call) = probe {
            let exposed = self.problems(
                on: step,
                where: { call.exposesPassword(to: $0.host) },
                { "the password would be sent to Redis on \($0) unencrypted" },
                ProbeDescriptor.redisTLSHelp
            )
            guard exposed.isEmpty else {
                return exposed
            }
        }
        guard let port = probe.port else {
            return []
        }
        let known = Set(self.binding.inventory.nodes.flatMap(\.ports.keys)).sorted().joined(separator: ", ")
        return self.problems(
            on: step,
            where: { $0.port(named: port).flatMap(UInt16.init(exactly:)) == nil },
            { "there is no port '\(port)' on \($0)" },
            (port == "main" ? "give the node a 'port:'; " : "")
                + "available ports: \(known.isEmpty ? "none" : known); you can also use a number up to 65535",
            word: port
        )
    }

    private func problems(with action: RunAction, _ step: PlanPreview.Step) -> [Problem] {
        func isPod(_ node: Node) -> Bool {
            guard case .service(let name, _) = action.command else {
                return false
            }
            return self.binding.inventory.pod(running: name, on: node) != nil
        }
        var problems = self.problems(
            on: step,
            where: { $0.ssh == nil && !isPod($0) && step.toolSites[$0.name]?.isLocal != true },
            { "commands cannot be sent to \($0): SSH access is not configured" },
            "add 'ssh:' with a user, a key and a pinned host key",
            lack: .ssh
        )
        if case .service(let name, let verb) = action.command {
            let nodes = (step.targets?.candidates ?? []).compactMap { self.binding.inventory[$0] }
            let services = Set((nodes.flatMap(\.services) + self.binding.inventory.services).map(\.name)).sorted()
            let known =
                services.isEmpty ? "it has no 'services:'" : "available services: \(services.joined(separator: ", "))"
            problems += self.problems(
                on: step,
                where: { self.binding.inventory.command(of: name, verb, on: $0) == nil },
                { "there is no command to \(verb.rawValue) '\(name)' on \($0)" },
                nodes.contains(where: isPod)
                    ? "a pod can be started and restarted, but not stopped or reloaded"
                    : services.contains(name) && verb == .reload
                        ? "give the service a 'reload' command"
                        : "define the service in the configuration; \(known)",
                word: name,
                lack: services.contains(name) || nodes.contains(where: isPod) ? nil : .service(name)
            )
        }
        return problems + (action.verify.map { self.problems(with: $0.probe, step) } ?? [])
    }

    /// Returns the problems with a step's target nodes.
    ///
    /// Any computed target may be excluded at run time, so only a problem that affects all candidates is certain.
    private func problems(
        on step: PlanPreview.Step,
        where isWrong: (Node) -> Bool,
        _ message: (String) -> String,
        _ help: String,
        word: String? = nil,
        lack: PreflightProblem.Lack? = nil
    ) -> [Problem] {
        guard let targets = step.targets else {
            return []
        }
        let nodes = targets.candidates.compactMap { self.binding.inventory[$0] }
        let wrong = nodes.filter(isWrong)
        let isCertain = if case .nodes = targets { true } else { false }
        guard !wrong.isEmpty, isCertain || wrong.count == nodes.count else {
            return []
        }
        return [Problem(message(wrong.map(\.name.text).joined(separator: ", ")), help, word: word, lack: lack)]
    }

    // MARK: Approvers

    private func problems(withChannels channels: [String]) -> [Problem] {
        channels.filter { !self.channels.contains($0) }.map { channel in
            let list =
                self.channels.isEmpty
                ? "the configuration has no channels" : "available channels: \(self.channels.joined(separator: ", "))"
            let message = "the configuration has no channel '\(channel)'"
            return Problem(message, list, word: channel, lack: .channel(channel))
        }
    }

    private func problems(withPeople from: [Approver]) -> [Problem] {
        let people = self.people
        var problems: [Problem] = []
        for approver in from where !people.contains(where: { $0.fits(approver) }) {
            switch approver {
            case .role(let role):
                let known = Set(people.flatMap(\.roles)).sorted().joined(separator: ", ")
                let help = "roles in 'people:': \(known.isEmpty ? "none" : known)"
                problems.append(
                    Problem(
                        "no entry of 'people:' has the role '\(role)'",
                        help,
                        word: approver.text,
                        lack: .approver(approver)
                    )
                )
            case .person(let name):
                let known = people.map(\.name.text).joined(separator: ", ")
                let help = "available people: \(known.isEmpty ? "none" : known)"
                problems.append(
                    Problem("'people:' has no '\(name)'", help, word: approver.text, lack: .approver(approver))
                )
            }
        }
        return problems
    }

    private func approverProblems(of state: PlanState) -> [Problem] {
        guard case .approve(let gate) = state.action else {
            return []
        }
        let problems = self.problems(withPeople: gate.from)
        guard problems.isEmpty, let shortage = self.binding.shortage(of: gate.needed, from: gate.from) else {
            return problems
        }
        return [Problem("the step \(shortage.text)", shortage.remedy)]
    }

    private var bindingBeforeTrigger: RunBinding {
        var binding = self.binding
        if self.purpose == .check {
            binding.parameters = binding.parametersBeforeTrigger
        }
        return binding
    }

    /// Lets a gate's approvers refuse a run only if the run is certain to reach it, or could reach it after a change.
    private func graded(_ problem: Problem, _ prospect: GateReach.Prospect) -> Problem {
        var problem = problem
        problem.concernsApprovers = true
        problem.isWarning = prospect == .harmless || self.purpose == .dryRun
        switch prospect {
        case .certain: problem.message += problem.isWarning ? "; a real run would not start" : ""
        case .afterChange:
            problem.message += "; a run could reach the step after a change, so a real run does not start"
        case .harmless: problem.message += "; this affects only the runs that reach the step"
        }
        return problem
    }
}

extension PlanAction {
    /// The selection that it targets, if its targets are exactly one selection.
    fileprivate var selection: String? {
        switch self {
        case .probe(let action): action.targets?.nodes.text
        case .wait(let action): action.targets?.nodes.text
        case .run(let action): action.targets?.nodes.text
        case .request, .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: nil
        }
    }
}
