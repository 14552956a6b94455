// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Turns the values of node parameters into nodes with their current facts.
extension RunContext {
    /// The nodes that a local command or a request is about: those of the loops around it, or else the `node` parameters.
    var subjects: [NodeName] {
        let loops = self.scopes.compactMap(\.element)
        return loops.isEmpty ? self.binding.parameterNodes : loops
    }

    /// Returns a stored value as expressions see it.
    ///
    /// It is unknown if it names a node that the parameter cannot take.
    func value(_ fact: Fact, of parameter: PlanParameter) -> CELValue {
        guard parameter.kind.holdsNodes else {
            return fact.value
        }
        if let problem = parameter.problem(with: fact, in: self.inventory) {
            return .unknown(CELUnknown(problem))
        }
        let nodes = parameter.nodeNames(in: fact).map { NodeValue.value(of: $0, in: self) }
        return if case .node = parameter.kind { nodes[0] } else { .list(nodes) }
    }

    /// Returns the argument of a call as the called runbook sees it; a node parameter takes nodes or their names.
    func argument(_ value: CELValue, for parameter: PlanParameter) -> CELValue {
        guard parameter.kind.holdsNodes || parameter.kind == .list else {
            return value
        }
        if let reason = value.innerUncertainty {
            return .unknown(reason)
        }
        return parameter.kind.fact(of: value).map { self.value($0, of: parameter) } ?? value
    }
}

extension PlanParameter.Kind {
    /// Converts a value for a list or node parameter; `nil` for other kinds, and for a value of another shape.
    func fact(of value: CELValue) -> Fact? {
        func text(_ value: CELValue) -> String? {
            switch value {
            case .string(let text): text
            case .record where self.holdsNodes: NodeValue.name(in: value)?.text
            default: nil
            }
        }
        switch (self, value) {
        case (.node, _): return text(value).map { .string($0) }
        case (.list, .list(let elements)), (.nodes, .list(let elements)):
            let texts = elements.compactMap(text)
            return texts.count == elements.count && texts.count <= ParameterText.listLimit ? .strings(texts) : nil
        default: return nil
        }
    }
}
