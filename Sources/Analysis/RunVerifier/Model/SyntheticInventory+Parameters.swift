// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

extension SyntheticInventory {
    /// The number of nodes of a `nodes` parameter, unless `counts` gives it.
    private static let listSize = 3

    /// Chooses nodes for the node parameters that have neither a default nor a name in `given`.
    ///
    /// Without a configured inventory, they get the names that ``make(for:parameters:counts:kafka:)`` gives to their role.
    /// Two parameters get different nodes if there are enough.
    package static func chosenNodes(
        for plan: Plan,
        besides given: Set<String>,
        counts: [String: Int],
        from configured: Inventory?
    ) -> [String: Fact] {
        var (chosen, taken): ([String: Fact], Set<String>) = ([:], [])
        for parameter in plan.parameters
        where parameter.kind.holdsNodes && parameter.defaultValue == nil && !given.contains(parameter.name) {
            let role = parameter.kind.role ?? "host"
            let isOne = parameter.kind == .node(role: parameter.kind.role)
            let count = isOne ? 1 : counts[Selection.name(ofParameter: parameter.name)] ?? self.listSize
            let names =
                configured.map { parameter.candidates(in: $0).map(\.text) }
                ?? (1...count + taken.count).map { "\(self.shortNames[role] ?? role)\($0)" }
            let nodes = Array((names.filter { !taken.contains($0) } + names.filter(taken.contains)).prefix(count))
            taken.formUnion(nodes)
            chosen[parameter.name] = nodes.first.map { isOne ? .string($0) : .strings(nodes) }
        }
        return chosen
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
        self.cel.referencedPaths.contains {
            $0.root == selection || $0.path.prefix(2).joined(separator: ".") == selection
        }
    }
}
