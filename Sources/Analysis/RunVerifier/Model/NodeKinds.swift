// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunSimulator
package import RunVocabulary

/// Tells nodes of one role apart by the labels that a runbook selects, as with a primary and its replicas.
extension Plan {
    /// Whether the selection's labels pick some nodes of a role that the runbook also selects in another way.
    func singlesOut(_ selection: Selection) -> Bool {
        selection.labels?.isEmpty == false && selection.role != nil
            && self.selections.contains { $0.role == selection.role && $0.labels == nil }
    }

    /// Whether the runbook uses the selection as one node.
    func takesFirst(of selection: Selection) -> Bool {
        let forms = ["\(selection.name)[0]", "size(\(selection.name)) == 1"]
        return self.states.flatMap(\.state.expressionsAndValues).contains { expression in
            forms.contains { expression.text.contains($0) }
        }
    }

    /// Returns one candidate of each kind for a `node` parameter, or none if no selection has labels.
    package func kinds(of parameter: PlanParameter, in inventory: Inventory) -> [NodeName] {
        let labels = self.allSelections.flatMap { $0.labels ?? [] }.map(\.name)
        guard case .node = parameter.kind, !labels.isEmpty else {
            return []
        }
        var seen: Set<[String?]> = []
        let kinds = parameter.candidates(in: inventory).filter { name in
            seen.insert(labels.map { inventory[name]?.labels[$0] }).inserted
        }
        return Array(kinds.prefix(Self.kindLimit))
    }

    /// The most kinds of nodes that are tried for one parameter.
    private static let kindLimit = 4
}
