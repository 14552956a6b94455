// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

extension SyntheticInventory {
    /// The number of nodes of a `nodes` parameter, unless `counts` gives it.
    private static let listSize = 3

    /// Chooses values for the parameters that have neither a default nor a name in `given`; secrets need none.
    ///
    /// Without a configured inventory, nodes get the names that ``make(for:parameters:counts:kafka:plainSize:outageSize:)`` gives
    /// to their role. Two parameters get different nodes, or different sites, if there are enough.
    package static func chosenParameters(
        for plan: Plan,
        besides given: Set<String>,
        counts: [String: Int],
        from configured: Inventory?
    ) -> [String: Fact] {
        var (chosen, taken): ([String: Fact], Set<String>) = ([:], [])
        func take(_ count: Int, of names: [String]) -> [String] {
            let picked = Array((names.filter { !taken.contains($0) } + names.filter(taken.contains)).prefix(count))
            taken.formUnion(picked)
            return picked
        }
        func takeNodes(_ count: Int, withRole role: String?) -> [String] {
            let parameter = PlanParameter(name: "", kind: .node(role: role), defaultValue: nil, description: nil)
            let prefix = role.map { self.shortNames[$0] ?? $0 } ?? "host"
            let names =
                configured.map { parameter.candidates(in: $0).map(\.text) }
                ?? (1...count + taken.count).map { "\(prefix)\($0)" }
            return take(count, of: names)
        }
        for parameter in plan.parameters where parameter.defaultValue == nil && !given.contains(parameter.name) {
            let example = "example-" + parameter.name.lowercased().replacing("_", with: "-")
            var value: Fact?
            switch parameter.kind {
            case .secret: break
            case .int: value = .int(1)
            case .bool: value = .bool(true)
            case .duration: value = .span(.minutes(1))
            case .choice(let values): value = values.first.map { .string($0) }
            case .node(let role): value = takeNodes(1, withRole: role).first.map { .string($0) }
            case .nodes(let role):
                let nodes = takeNodes(
                    counts[Selection.name(ofParameter: parameter.name)] ?? self.listSize,
                    withRole: role
                )
                value = nodes.isEmpty ? nil : .strings(nodes)
            case .string, .list:
                let text: String? =
                    switch plan.use(ofParameter: parameter.name) {
                    case .node(let role):
                        // A site may lack the first of several roles, as with ZooKeeper and KRaft.
                        ([role] + plan.selections.map(\.role)).first { role in
                            configured?.nodes.contains { node in role.map(node.roles.contains) ?? true } ?? true
                        }.flatMap { takeNodes(1, withRole: $0).first }
                    case .datacenter:
                        take(1, of: (configured?.nodes ?? []).map(\.datacenter).filter { !$0.isEmpty }).first
                    case .cluster: take(1, of: configured.map(self.siteNames) ?? []).first
                    case .label(let name): take(1, of: (configured?.nodes ?? []).compactMap { $0.labels[name] }).first
                    case nil: plan.wellFormedValue(of: Selection.name(ofParameter: parameter.name), insteadOf: example)
                    }
                value = parameter.kind == .list ? .strings([text ?? example]) : .string(text ?? example)
            }
            chosen[parameter.name] = value
        }
        return chosen
    }

    /// The names by which a selector's `cluster` finds nodes.
    private static func siteNames(in inventory: Inventory) -> [String] {
        inventory.nodes.map { $0.cluster ?? ($0.datacenter.isEmpty ? inventory.clusterName : $0.datacenter) }
    }

    /// Returns the nodes of a node parameter's implicit selection, or `nil` for a written selection.
    static func nodes(ofParameter selection: Selection, _ values: [String: Fact]) -> [NodeName]? {
        guard selection.parameter != nil else {
            return nil
        }
        return switch values[selection.name] {
        case .strings(let names): names.map { NodeName($0) }
        case .string(let name): [NodeName(name)]
        default: []
        }
    }

    /// Returns the inventory data of the `node` parameters that a selection can use, by path.
    static func fields(of plan: Plan, _ parameters: [String: Fact], in inventory: Inventory?) -> [String: Fact] {
        var fields: [String: Fact] = [:]
        for parameter in plan.parameters where parameter.kind.holdsNodes {
            let node = parameters[parameter.name].flatMap { inventory?[NodeName($0.text)] }
            let path = Selection.name(ofParameter: parameter.name)
            fields["\(path).datacenter"] = .string(node?.datacenter ?? "")
            fields["\(path).rack"] = .string(node?.rack ?? "")
            for (label, value) in node?.labels ?? [:] {
                fields["\(path).labels.\(label)"] = .string(value)
            }
        }
        return fields
    }
}

extension Expression {
    /// Whether it names a selection, which may be the implicit one of a node parameter.
    func mentions(_ selection: String) -> Bool {
        self.cel.reads(selection)
    }
}
