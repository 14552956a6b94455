// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// A value that a runbook reads and that the inventory lacks.
///
/// The run can start, but goes wrong when it gets there.
package struct UnmetNeed: Hashable, Sendable {
    package let place: Place
    package let message: String
    package let help: String
}

/// Finds the monitors, directories, ids and labels that a runbook needs and the inventory lacks.
struct InventoryNeeds {
    /// The number of nodes that a message names.
    private static let nameLimit = 5

    let context: RunContext
    /// The nodes that each selection and variable can hold.
    let bounds: ListBound

    var unmetByTriggers: [UnmetNeed] {
        self.context.plan.triggers.flatMap { trigger in
            var expressions = trigger.expressions
            if case .condition(let condition)? = trigger.unless?.sign {
                expressions.append(condition)
            }
            return expressions.flatMap {
                self.monitors(for: $0, at: $0.place) + self.clusterIDs(in: $0.cel, at: $0.place)
            }
                + self.facts(for: trigger.condition)
        }
    }

    func unmet(by state: PlanState, _ targets: PlanPreview.TargetPreview?) -> [UnmetNeed] {
        // A step that the parameters turn off needs nothing.
        if let when = state.when, when.cel.freeNames == ["parameters"], case .bool(false) = self.context.evaluate(when)
        {
            return []
        }
        var nodes = (targets?.candidates ?? []).compactMap { self.context.inventory[$0] }
        if case .zookeeper? = state.action.probe, case .computed = targets {
            // A runbook for several kinds of cluster does not reach its ZooKeeper steps without ZooKeeper.
            nodes.removeAll { $0.ports["client"] == nil }
            guard !nodes.isEmpty else {
                return []
            }
        }
        let remote = nodes.filter { self.context.toolSite(of: state, on: $0.name)?.isLocal != true }
        let all = state.decidingExpressions.map(\.cel) + state.commandExpressions
        var needs: [UnmetNeed] = state.decidingExpressions.flatMap { self.monitors(for: $0, at: state.place) }
        needs += all.flatMap { self.clusterIDs(in: $0, at: state.place) }
        if let probe = state.action.probe {
            needs += self.access(for: probe, on: remote, at: state.place)
        }
        for expression in state.commandExpressions where !expression.root.handlesAbsence {
            needs += self.settings(in: expression, of: nodes, at: state.place)
        }
        return needs
    }

    // MARK: Monitors

    private func nodes(readBy expression: Expression) -> [Node] {
        Set(expression.reads.flatMap { self.bounds.names[$0]?.nodes ?? [] }).sorted().compactMap {
            self.context.inventory[$0]
        }
    }

    private func monitors(for expression: Expression, at place: Place) -> [UnmetNeed] {
        self.need(
            "a monitor",
            missingOn: self.nodes(readBy: expression).filter(\.allMonitors.isEmpty),
            at: place,
            "the condition reads their health, which stays unknown; set 'port', or add a monitor under 'monitoring: { monitors: … }'"
        )
    }

    /// Finds a trigger that can never hold: it has no nodes, or reads a fact that none of their monitors reports.
    private func facts(for condition: Expression) -> [UnmetNeed] {
        let nodes = self.nodes(readBy: condition)
        guard !nodes.isEmpty else {
            let names = condition.reads.filter { self.bounds.names[$0]?.nodes != nil }
            let isSoleTrigger = self.context.plan.triggers.count == 1
            let message = "the trigger cannot fire: '\(names.joined(separator: "', '"))' has no nodes"
            let help = "give a node the role that the runbook's 'targets' select"
            return names.isEmpty || !isSoleTrigger
                ? [] : [UnmetNeed(place: condition.place, message: message, help: help)]
        }
        let types = nodes.flatMap(\.allMonitors).map(\.probe.descriptor.resultType)
        return ["mode", "zxid", "node_count"].compactMap { field in
            guard condition.cel.root.selects(field), !types.isEmpty, types.allSatisfy({ $0.type(of: field) == nil })
            else {
                return nil
            }
            let message = "the trigger cannot fire: no monitor of \(Self.names(of: nodes)) reports '\(field)'"
            return UnmetNeed(place: condition.place, message: message, help: "add a 'zookeeper' monitor for them")
        }
    }

    // MARK: Settings

    private func clusterIDs(in expression: CELExpression, at place: Place) -> [UnmetNeed] {
        // An expression that compares with the empty string handles a missing id itself.
        guard !["id == ''", "id != ''"].contains(where: expression.text.containsBytes) else {
            return []
        }
        let unset = (self.context.inventory.clusters ?? []).filter(\.id.isEmpty).map { ["clusters", $0.key, "id"] }
        let paths = unset + (self.context.inventory.clusterID.isEmpty ? [["cluster", "id"]] : [])
        return expression.referencedPaths.filter { paths.contains($0.path) }.map { reference in
            UnmetNeed(
                place: place,
                message: "the runbook needs '\(reference.path.joined(separator: "."))', which the configuration lacks",
                help: "set it to the 'cluster.id' in a broker's meta.properties"
            )
        }
    }

    private func access(for probe: ProbeSpecification, on nodes: [Node], at place: Place) -> [UnmetNeed] {
        var needs: [UnmetNeed] = []
        var usesSSH = probe.descriptor.runsOverSSH
        if case .zookeeper(let questions) = probe {
            let help =
                "the 'zookeeper' probe needs the client port: list them under 'zookeeper_nodes', or set 'ports: { client: … }'"
            needs += self.need(
                "the port 'client'",
                missingOn: nodes.filter { $0.ports["client"] == nil },
                at: place,
                help
            )
            usesSSH = questions.contains(.diskEpoch)
            needs += usesSSH ? self.dataDirectory(of: nodes, at: place) : []
        }
        let help = "the probe runs over SSH: add 'ssh:' with a user, a key and a pinned host key"
        return needs + self.need("SSH access", missingOn: nodes.filter { usesSSH && $0.ssh == nil }, at: place, help)
    }

    private func dataDirectory(of nodes: [Node], at place: Place) -> [UnmetNeed] {
        let help = "set 'data_dir' on each of these nodes; for ZooKeeper it is the directory with 'myid'"
        return self.need("'data_dir'", missingOn: nodes.filter { $0.dataDir == nil }, at: place, help)
    }

    /// Finds the directories, ids, labels and ports of its targets that a command contains.
    private func settings(in expression: CELExpression, of nodes: [Node], at place: Place) -> [UnmetNeed] {
        expression.referencedPaths.filter { $0.root == "target" || self.bounds.names[$0.root]?.most == 1 }.flatMap {
            reference -> [UnmetNeed] in
            let own = self.bounds.names[reference.root]?.nodes?.sorted().compactMap { self.context.inventory[$0] }
            let nodes = reference.root == "target" ? nodes : own ?? []
            let path = Array(reference.path.dropFirst())
            switch path.first {
            case "data_dir": return self.dataDirectory(of: nodes, at: place)
            case "log_dir": return self.dataDirectory(of: nodes.filter { $0.logDir == nil }, at: place)
            case "id":
                return self.need(
                    "'id'",
                    missingOn: nodes.filter { $0.id == nil },
                    at: place,
                    "set 'id' on each of these nodes"
                )
            case "labels" where path.count == 2:
                let lacking = nodes.filter { $0.labels[path[1]] == nil }
                return self.need(
                    "the label '\(path[1])'",
                    missingOn: lacking,
                    at: place,
                    "add it to 'labels' of these nodes"
                )
            case "ports" where path.count == 2:
                let lacking = nodes.filter { $0.ports[path[1]] == nil }
                return self.need(
                    "the port '\(path[1])'",
                    missingOn: lacking,
                    at: place,
                    "add it to 'ports' of these nodes"
                )
            default: return []
            }
        }
    }

    private func need(_ what: String, missingOn nodes: [Node], at place: Place, _ help: String) -> [UnmetNeed] {
        let message = "the runbook needs \(what) for \(Self.names(of: nodes)), which the configuration lacks"
        return nodes.isEmpty ? [] : [UnmetNeed(place: place, message: message, help: help)]
    }

    private static func names(of nodes: [Node]) -> String {
        let more = nodes.count > Self.nameLimit ? " and \(nodes.count - Self.nameLimit) more" : ""
        return nodes.prefix(Self.nameLimit).map(\.name.text).joined(separator: ", ") + more
    }
}

extension CELNode {
    fileprivate func selects(_ field: String) -> Bool {
        if case .select(let selection) = self.kind, selection.field == field {
            return true
        }
        return self.children.contains { $0.selects(field) }
    }

    /// Whether the expression provides for a missing value, with `?`, `has` or a conditional.
    fileprivate var handlesAbsence: Bool {
        switch self.kind {
        case .optionalSelect, .optionalIndex, .has, .conditional: true
        default: self.children.contains(where: \.handlesAbsence)
        }
    }
}
