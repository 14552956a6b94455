// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunSimulator
import RunVocabulary
import RunbookCompiler

/// Builds an inventory for a runbook without a configuration, with the assumed number of nodes in each role.
package enum SyntheticInventory {
    private static let sizes = Dictionary(uniqueKeysWithValues: RoleTraits.builtIn.map { ($0.name, 3) })
    private static let quorumSize = 3
    /// The most nodes that a selection gets for the sake of a property, because each multiplies the states.
    private static let growthLimit = 5
    static let shortNames = [
        RoleTraits.zookeeper.name: "zk", RoleTraits.kafkaBroker.name: "kafka",
        RoleTraits.kraftController.name: "controller",
    ]

    /// Builds a synthetic inventory.
    ///
    /// A selection's size comes from `counts`, then from `expect_targets`, then from the role's default. Unless
    /// `counts` gives it, it grows until the properties that count nodes can be violated. A role without a default has
    /// `plainSize` nodes, and at least `outageSize` if the runbook stops or drains them, so that their order matters.
    package static func make(
        for plan: Plan,
        parameters: [String: Fact],
        counts: [String: Int],
        kafka: KafkaAssumptions = KafkaAssumptions(),
        plainSize: Int = 1,
        outageSize: Int = ConfiguredRoles.assumedSize
    ) -> Inventory {
        var nodes: [Node] = []
        for (selection, values) in self.selections(of: plan, parameters: parameters, in: nil) {
            let labels = self.labels(of: selection, values)
            let given = selection.cluster.map { self.text(of: $0, values) }
            let cluster = given == ClusterScope.wildcard ? nil : given
            let datacenter = selection.datacenter.map { self.text(of: $0, values) } ?? cluster ?? ""
            let role = selection.role ?? "host"
            let alike = nodes.indices.filter { index in
                nodes[index].roles == [role] && (datacenter.isEmpty || nodes[index].datacenter == datacenter)
                    && (given == ClusterScope.wildcard || nodes[index].cluster == cluster)
            }
            let first = nodes.count
            defer {
                for index in first..<nodes.count {
                    nodes[index].cluster = cluster
                    nodes[index].labels = labels
                }
            }
            let parameterNodes = self.nodes(ofParameter: selection, values)
            if parameterNodes == nil, let names = selection.nodes {
                let computed = (selection.computedNodes ?? []).map { NodeName(self.text(of: $0, values)) }
                for name in names + computed where !nodes.contains(where: { $0.name == name }) {
                    nodes.append(self.node(name, role, datacenter))
                }
                for index in 0..<first where (names + computed).contains(nodes[index].name) {
                    nodes[index].labels.merge(labels) { own, _ in own }
                }
                continue
            }
            let usual = self.sizes[role] ?? (plan.assumedQuorums.contains(role) ? self.quorumSize : 1)
            // Labels single out members of a cluster that exists, instead of enlarging it.
            let isPart = !labels.isEmpty && usual > 1 && !alike.isEmpty
            let isSingledOut = plan.singlesOut(selection)
            let takesDown =
                self.takesDown(selection.name, in: plan) && !(isSingledOut && plan.takesFirst(of: selection))
            let least = max(usual, isSingledOut ? 1 : plainSize, takesDown ? outageSize : 1)
            var wanted = counts[selection.name] ?? self.size(of: selection.name, in: plan, usual: isPart ? 1 : least)
            if parameterNodes != nil {
                // A node of a quorum needs its peers.
                wanted = usual > 1 && alike.isEmpty ? usual : 0
            }
            let fitting = alike.filter { index in labels.allSatisfy { nodes[index].labels[$0] ?? $1 == $1 } }
            for index in isPart ? fitting.prefix(wanted) : [] {
                nodes[index].labels.merge(labels) { own, _ in own }
            }
            let known = alike.filter { index in labels.allSatisfy { nodes[index].labels[$0] == $1 } }
            for _ in known.count..<max(wanted, known.count) {
                nodes.append(self.nextNode(role, datacenter, after: nodes))
            }
            for name in parameterNodes ?? [] where !nodes.contains(where: { $0.name == name }) {
                nodes.append(self.node(name, role, datacenter))
            }
        }
        for role in Set(plan.selections.filter(plan.singlesOut).compactMap(\.role)).sorted() {
            self.addUnlabelledNodes(of: role, upTo: plainSize, to: &nodes)
        }
        var inventory = Inventory(
            clusterName: "pretended",
            clusterID: "pretended-id",
            nodes: self.applying(kafka, to: nodes),
            services: self.services(of: plan)
        )
        inventory.roles = plan.roles(configured: nil)
        inventory.originals = []
        return inventory.withPlaceholderClusters(of: plan)
    }

    private static func nextNode(_ role: String, _ datacenter: String, after nodes: [Node]) -> Node {
        let prefix = self.shortNames[role] ?? role
        var number = nodes.count { $0.roles == [role] } + 1
        while nodes.contains(where: { $0.name.text == "\(prefix)\(number)" }) {
            number += 1
        }
        return self.node(NodeName("\(prefix)\(number)"), role, datacenter)
    }

    /// Gives a role at least `size` nodes, of which one has no label.
    private static func addUnlabelledNodes(of role: String, upTo size: Int, to nodes: inout [Node]) {
        while case let alike = nodes.filter({ $0.roles == [role] }), let first = alike.first,
            alike.count < size || !alike.contains(where: \.labels.isEmpty)
        {
            var node = self.nextNode(role, first.datacenter, after: nodes)
            node.cluster = first.cluster
            nodes.append(node)
        }
    }

    /// The configured nodes that the runbook selects, with their labels and ports.
    ///
    /// `counts` limits a selection to its first nodes; nodes that a parameter names come first.
    package static func make(
        for plan: Plan,
        parameters: [String: Fact],
        counts: [String: Int],
        from configured: Inventory
    ) -> Inventory {
        let preferred = Set(parameters.values.map { NodeName($0.text) })
            .union(plan.parameters.flatMap { one in parameters[one.name].map(one.nodeNames) ?? [] })
        let all =
            configured.nodes.filter { preferred.contains($0.name) }
            + configured.nodes.filter { !preferred.contains($0.name) }
        var chosen: Set<NodeName> = []
        for (selection, values) in self.selections(of: plan, parameters: parameters, in: configured) {
            let labels = self.labels(of: selection, values)
            let datacenter = selection.datacenter.map { self.text(of: $0, values) }
            let computed = (selection.computedNodes ?? []).map { NodeName(self.text(of: $0, values)) }
            let names = self.nodes(ofParameter: selection, values) ?? selection.nodes.map { $0 + computed }
            let cluster = selection.cluster.map { self.text(of: $0, values) }
            let scope = configured.scope(ofCluster: cluster, role: selection.role)
            let selected = all.filter { node in
                (selection.role.map(node.roles.contains) ?? true) && (datacenter.map { $0 == node.datacenter } ?? true)
                    && (names?.contains(node.name) ?? true) && scope.contains(node)
                    && labels.allSatisfy { node.labels[$0] == $1 }
                    && (selection.hasService == nil || configured.hasService(node))
            }
            chosen.formUnion(selected.prefix(names == nil ? counts[selection.name] ?? .max : .max).map(\.name))
            if let parameter = plan.parameters.first(where: { $0.name == selection.parameter }) {
                chosen.formUnion(plan.kinds(of: parameter, in: configured))
            }
        }
        var inventory = Inventory(
            clusterName: configured.clusterName,
            clusterID: configured.clusterID.isEmpty ? "pretended-id" : configured.clusterID,
            nodes: configured.nodes.filter { chosen.contains($0.name) }.map(self.modelled),
            services: self.services(of: plan)
        )
        inventory.clusters = configured.clusters
        inventory.roles = plan.roles(configured: configured.roles)
        inventory.home = configured.home
        // The model tells Kafka clusters apart by their datacenters.
        inventory.nodes = inventory.nodes.map { node in
            var node = node
            if node.cluster != configured.home, node.datacenter.isEmpty {
                node.datacenter = configured.name(ofCluster: node.cluster)
            }
            return node
        }
        inventory.members = configured.members?.map { member in
            var modelled = Inventory(
                clusterName: member.clusterName,
                clusterID: member.clusterID.isEmpty ? "pretended-id" : member.clusterID,
                nodes: [],
                services: inventory.services
            )
            (modelled.home, modelled.roles) = (member.home, plan.roles(configured: member.roles))
            return modelled
        }
        inventory.originals = [configured]
        return inventory.withPlaceholderClusters(of: plan)
    }

    /// Replaces a node's services and monitors with those that the model has for its roles.
    private static func modelled(_ configured: Node) -> Node {
        var node = configured
        let roles = RoleTraits.builtIn.filter(node.has)
        node.services = []
        node.monitors = nil
        node.monitor = configured.allMonitors.isEmpty ? nil : self.node(node.name, roles.first?.name ?? "", "").monitor
        if roles == [.kafkaBroker, .kraftController], node.monitor != nil {
            node.monitors = [
                NodeMonitor(name: "broker", probe: .tcp(port: "broker")),
                NodeMonitor(name: "controller", probe: .kafka(ask: [.quorum])),
            ]
        }
        return node
    }

    private typealias BoundSelection = (selection: Selection, values: [String: Fact])

    /// The selections of the runbook and of those that it calls, each with the values that its templates read.
    private static func selections(
        of plan: Plan,
        parameters: [String: Fact],
        in configured: Inventory?
    ) -> [BoundSelection] {
        let settings = plan.allSettings.map { ("settings.\($0.setting.name)", $0.setting.value) }
        let values = Dictionary(settings, uniquingKeysWith: { first, _ in first })
            .merging(parameters.map { ("parameters.\($0.key)", $0.value) }) { _, parameter in parameter }
            .merging(self.fields(of: plan, parameters, in: configured)) { _, field in field }
        let lists = [Plan.main, plan.onFailure, plan.finally].compactMap { $0 }
        return plan.selections.map { ($0, values) } + lists.flatMap { self.calledSelections(in: $0, of: plan, values) }
    }

    private static func calledSelections(
        in region: RegionID,
        of plan: Plan,
        _ values: [String: Fact]
    ) -> [BoundSelection] {
        plan[region].states.flatMap { state -> [BoundSelection] in
            var inner = values
            var own: [BoundSelection] = []
            if case .call(let call) = state.action {
                for parameter in call.parameters {
                    let argument = call.arguments.first { $0.name == parameter.name }
                    let value = argument.map { self.value(of: $0.value.cel, values) } ?? parameter.defaultValue
                    inner["parameters.\(parameter.name)"] = value ?? values["parameters.\(parameter.name)"]
                }
                own = call.selections.map { ($0, inner) }
            }
            return own + state.action.regions.flatMap { self.calledSelections(in: $0, of: plan, inner) }
                + (state.undo.map { self.calledSelections(in: $0, of: plan, values) } ?? [])
        }
    }

    /// The value of a string literal, a parameter or a setting.
    private static func value(of expression: CELExpression, _ values: [String: Fact]) -> Fact? {
        if case .literal(.string(let text)) = expression.root.kind {
            return .string(text)
        }
        return expression.referencedPaths.first.flatMap {
            $0.path.count > 1 ? values[$0.path.joined(separator: ".")] ?? values["\($0.root).\($0.path[1])"] : nil
        }
    }

    private static func labels(of selection: Selection, _ values: [String: Fact]) -> [String: String] {
        Dictionary((selection.labels ?? []).map { ($0.name, self.text(of: $0.value, values)) }) { first, _ in first }
    }

    /// Keeps the quorum that the mode has, and adds it if the runbook does not select it.
    private static func applying(_ kafka: KafkaAssumptions, to selected: [Node]) -> [Node] {
        var nodes = selected
        if let mode = kafka.mode {
            let role: RoleTraits = mode == .zookeeper ? .zookeeper : mode == .kraft ? .kraftController : .kafkaBroker
            let needed = role.name
            nodes.removeAll { $0.roles != [needed] && RoleTraits.quorumNames.map { [$0] }.contains($0.roles) }
            if !nodes.contains(where: { $0.roles == [needed] }) {
                nodes += (1...3).map { self.node(NodeName("\(self.shortNames[needed] ?? needed)\($0)"), needed, "") }
            }
        }
        let monitor: ProbeSpecification =
            kafka.plantedDefects.contains(.monitorsControllerPort) ? .tcp(port: "controller") : .kafka(ask: [.quorum])
        let isCombined = kafka.mode == .combined && !kafka.plantedDefects.contains(.omitsCombinedControllers)
        return nodes.map { node in
            var node = node
            if node.roles == [RoleTraits.kraftController.name] {
                node.monitor = monitor
            } else if node.roles == [RoleTraits.kafkaBroker.name], isCombined {
                node.roles.append(RoleTraits.kraftController.name)
                node.ports["controller"] = 9093
                node.monitors = [
                    NodeMonitor(name: "broker", probe: .tcp(port: "broker")),
                    NodeMonitor(name: "controller", probe: monitor),
                ]
            }
            return node
        }
    }

    private static func node(_ name: NodeName, _ role: String, _ datacenter: String) -> Node {
        var node = Node(name: name, host: name.text, roles: [role])
        node.datacenter = datacenter
        node.id = Int(name.text.filter(\.isNumber))
        node.dataDir = "/var/lib/\(role)"
        node.monitor = RoleTraits.builtIn(named: role)?.monitor?.probe ?? .tcp(port: "main")
        switch role {
        case RoleTraits.zookeeper.name: node.ports = ["client": 2181, "admin": 8080]
        case RoleTraits.kafkaBroker.name: node.ports = ["broker": 9092]
        case RoleTraits.kraftController.name: node.ports = ["controller": 9093]
        default: node.ports = ["main": 8000]
        }
        return node
    }

    /// The size of a selection that every step on it accepts.
    private static func size(of selection: String, in plan: Plan, usual: Int) -> Int {
        let ranges = plan.states.compactMap { _, state -> ClosedRange<Int>? in
            state.action.targets.flatMap { $0.nodes.text == selection ? $0.expected : nil }
        }
        let allowed = ranges.map(\.upperBound).reduce(self.growthLimit, min)
        let limits = plan.properties.compactMap { property -> Int? in
            switch property {
            case .atMost(let most, selection): most
            case .neverTogether(let steps) where Set(steps).count == 1:
                self.acts(steps[0], on: selection, in: plan) ? 1 : nil
            default: nil
            }
        }
        let exceeding = limits.filter { $0 < allowed }.map { $0 + 1 }
        return exceeding.reduce(ranges.map(\.lowerBound).max() ?? usual, max)
    }

    /// Whether a step stops, restarts or drains nodes that come from the selection.
    private static func takesDown(_ selection: String, in plan: Plan) -> Bool {
        plan.states.contains { _, state in
            state.action.acting?.effect.takesDown == true && self.acts(state.step, on: selection, in: plan)
                || self.sources(ofDrain: state, in: plan).contains { $0.mentions(selection) }
        }
    }

    /// The expressions from which a step's drained nodes come, through loops, variables, results and calls.
    private static func sources(ofDrain drain: PlanState, in plan: Plan) -> Set<Expression> {
        var (found, waiting) = (Set<Expression>(), drain.drains.map { [$0] } ?? [])
        while let expression = waiting.popLast() {
            guard found.insert(expression).inserted else {
                continue
            }
            let names = expression.cel.freeNames
            let paths = expression.cel.referencedPaths.map { Array($0.path.prefix(2)) }
            if names.contains("target"), let targets = drain.action.targets {
                waiting.append(targets.nodes)
            }
            for (_, state) in plan.states {
                switch state.action {
                case .forEach(let loop) where names.contains(loop.name):
                    waiting += plan.holds(in: state) { $0.step == drain.step } ? [loop.elements] : []
                case .set(let values): waiting += values.filter { names.contains($0.name) }.map(\.value)
                case .call(let call):
                    waiting += call.arguments.filter { paths.contains(["parameters", $0.name]) }.map(\.value)
                default:
                    if paths.contains(["steps", state.step.text]), let targets = state.action.targets {
                        waiting.append(targets.nodes)
                    }
                }
            }
        }
        return found
    }

    /// Whether the step's targets come from the selection, directly or through a loop.
    private static func acts(_ step: StepName, on selection: String, in plan: Plan) -> Bool {
        plan.states.contains { _, state in
            let list: Expression? =
                if case .forEach(let loop) = state.action { loop.elements } else { state.action.targets?.nodes }
            return list?.mentions(selection) == true && plan.holds(in: state) { $0.step == step }
        }
    }

    /// The values are those of `parameters.NAME` and `settings.NAME`.
    private static func text(of template: Template, _ values: [String: Fact]) -> String {
        template.cel.parts.map { part -> String in
            switch part {
            case .literal(let text): return text
            case .expression(let interpolation): return self.value(of: interpolation.expression, values)?.text ?? ""
            }
        }.joined()
    }

    private static func services(of plan: Plan) -> [Service] {
        plan.serviceNames.map { name in
            let verbs = ServiceVerb.allCases.map { ($0.rawValue, ["systemctl", $0.rawValue, name]) }
            return Service(name: name, commands: Dictionary(uniqueKeysWithValues: verbs))
        }
    }
}

extension PlanAction {
    fileprivate var targets: Targets? {
        switch self {
        case .probe(let action): action.targets
        case .wait(let action): action.targets
        case .run(let action): action.targets
        case .request, .approve, .confirm, .notify, .choose, .parallel, .forEach, .call, .set, .pause, .finish: nil
        }
    }
}
