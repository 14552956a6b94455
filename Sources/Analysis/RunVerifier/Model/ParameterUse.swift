// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunSimulator

/// The part of the inventory that a text parameter names.
enum ParameterUse {
    case node(role: String?)
    case datacenter
    case cluster
    case label(String)
}

extension Plan {
    /// Infers what a text parameter names from the selectors, triggers, comparisons and calls that read it.
    func use(ofParameter name: String) -> ParameterUse? {
        let path = Selection.name(ofParameter: name)
        for trigger in self.triggers {
            if let each = trigger.forEach,
                trigger.parameters?.contains(where: { $0.name == name && $0.value.text == "\(each.name).name" }) == true
            {
                return .node(role: self.selections.first { each.nodes.mentions($0.name) }?.role)
            }
        }
        return self.use(of: path, in: Plan.main, selections: self.selections)
    }

    private func use(of path: String, in region: RegionID, selections: [Selection]) -> ParameterUse? {
        func isRead(_ template: Template?) -> Bool {
            template?.cel.interpolations.contains { $0.expression.reads(path) } ?? false
        }
        for selection in selections {
            if (selection.computedNodes ?? []).contains(where: isRead) {
                return .node(role: selection.role)
            } else if isRead(selection.datacenter) {
                return .datacenter
            } else if isRead(selection.cluster) {
                return .cluster
            } else if let label = selection.labels?.first(where: { isRead($0.value) }) {
                return .label(label.name)
            }
        }
        for state in self[region].states {
            for expression in state.expressionsAndValues where expression.comparesName(with: path, at: expression.root)
            {
                let roles = selections.filter { expression.reads($0.name) } + selections
                return .node(role: roles.lazy.compactMap(\.role).first)
            }
            if let use = self.use(of: path, inside: state, selections: selections) {
                return use
            }
        }
        return nil
    }

    private func use(of path: String, inside state: PlanState, selections: [Selection]) -> ParameterUse? {
        guard case .call(let call) = state.action else {
            return state.action.regions.lazy.compactMap { self.use(of: path, in: $0, selections: selections) }.first
        }
        guard let passed = call.arguments.first(where: { $0.value.text == path }), let main = state.action.regions.first
        else {
            return nil
        }
        if let kind = call.parameters.first(where: { $0.name == passed.name })?.kind, kind.holdsNodes {
            return .node(role: kind.role)
        }
        return self.use(of: Selection.name(ofParameter: passed.name), in: main, selections: call.selections)
    }
}

extension CELExpression {
    /// Whether it reads a name, or a path of two names.
    func reads(_ path: String) -> Bool {
        self.referencedPaths.contains { $0.root == path || $0.path.prefix(2).joined(separator: ".") == path }
    }

    /// Whether it compares a `name` field with a value from the path, as in `n.name == parameters.node`.
    fileprivate func comparesName(with path: String, at node: CELNode) -> Bool {
        if case .binary(let symbol, let left, let right) = node.kind, [.equal, .notEqual, .contained].contains(symbol) {
            for (name, value) in [(left, right), (right, left)] {
                if case .select(let field) = name.kind, field.field == "name", self.part(value).reads(path) {
                    return true
                }
            }
        }
        return node.children.contains { self.comparesName(with: path, at: $0) }
    }
}
