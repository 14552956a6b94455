// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunVocabulary

extension PlanParameter.Kind {
    /// Whether it is `node` or `nodes`.
    package var holdsNodes: Bool {
        switch self {
        case .node, .nodes: true
        case .string, .int, .bool, .duration, .choice, .secret, .list: false
        }
    }

    /// The role that its nodes must have, if any.
    package var role: String? {
        switch self {
        case .node(let role), .nodes(let role): role
        case .string, .int, .bool, .duration, .choice, .secret, .list: nil
        }
    }
}

extension PlanParameter {
    /// The implicit selection of a node parameter's nodes, or `nil` for other parameters.
    ///
    /// Freshness, previews, guard rails and the verifier track nodes by selection, and so need no second mechanism.
    package var selection: Selection? {
        let name = Selection.name(ofParameter: self.name)
        guard self.kind.holdsNodes, let text = CELTemplate.parse("${{ \(name) }}").0 else {
            return nil
        }
        let template = Template(text, place: Place(line: 1, column: 1))
        return Selection(name: name, role: self.kind.role, nodes: [], computedNodes: [template])
    }

    /// Returns the names in a value of this node parameter, without repetitions.
    package func nodeNames(in value: Fact) -> [NodeName] {
        var (names, seen) = ([value.text], Set<String>())
        if case .nodes = self.kind {
            names = if case .strings(let all) = value { all } else { ParameterText.elements(of: value.text) ?? names }
        }
        return names.filter { seen.insert($0).inserted }.map { NodeName($0) }
    }

    /// Returns the reason that a value names a node that this parameter cannot take, or `nil`.
    package func problem(with value: Fact, in inventory: Inventory) -> String? {
        let role = self.kind.role
        guard self.kind.holdsNodes,
            let wrong = self.nodeNames(in: value).first(where: {
                inventory[$0].map { self.takes($0, inventory) } != true
            })
        else {
            return nil
        }
        let flaw =
            inventory[wrong].map { $0.cluster == inventory.home }.map {
                $0 ? "does not have the role '\(role ?? "")'" : "belongs to another cluster"
            } ?? "is not a node"
        let all = self.candidates(in: inventory).map(\.text)
        let more = all.count > Self.namesShown ? " and \(all.count - Self.namesShown) more" : ""
        let available = all.isEmpty ? "none" : all.prefix(Self.namesShown).joined(separator: ", ") + more
        return "the parameter '\(self.name)' names '\(String(wrong.text.prefix(100)).printable)', which \(flaw); "
            + "available nodes: \(available)"
    }

    /// Returns the nodes that this node parameter can take.
    package func candidates(in inventory: Inventory) -> [NodeName] {
        inventory.nodes.filter { self.takes($0, inventory) }.map(\.name)
    }

    private func takes(_ node: Node, _ inventory: Inventory) -> Bool {
        node.cluster == inventory.home && self.kind.role.map(node.roles.contains) ?? true
    }

    private static let namesShown = 20
}

extension Selection {
    private static let parameterPrefix = "parameters."

    /// Returns the name of a node parameter's implicit selection, which no written selection can have.
    package static func name(ofParameter parameter: String) -> String {
        self.parameterPrefix + parameter
    }

    /// The node parameter that this selection stands for, or `nil` for a written selection.
    package var parameter: String? {
        self.name.hasPrefix(Self.parameterPrefix) ? String(self.name.dropFirst(Self.parameterPrefix.count)) : nil
    }
}

extension Plan {
    /// Returns the reason that a node parameter cannot take its value, or `nil`.
    ///
    /// Parameters without a value are ignored.
    package func problem(withNodesIn values: [String: Fact], _ inventory: Inventory) -> String? {
        self.parameters.lazy.compactMap { parameter in
            values[parameter.name].flatMap { parameter.problem(with: $0, in: inventory) }
        }.first
    }
}
