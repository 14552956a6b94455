// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
package import RunVocabulary

/// The nodes that a `wait` is about, from which the verifier concludes that a restarted node is back.
package struct WaitSubjects: Hashable, Sendable {
    /// The nodes of `means_up`.
    package private(set) var declared: [NodeName] = []
    /// Its targets, and the nodes that its condition and its probe mention.
    package private(set) var mentioned: [NodeName] = []

    init() {}

    init(of action: WaitAction, targets: [NodeName], _ context: RunContext) {
        self.declared = action.meansUp.map { NodeValue.names(in: context.evaluate($0)) } ?? []
        let expressions = [action.until.cel] + action.probe.templates.flatMap(\.cel.interpolations).map(\.expression)
        self.mentioned = targets
        for path in expressions.flatMap(\.referencedPaths).map(\.path) {
            let value =
                path.count > 1 && path[0] == "parameters"
                ? context.parameter(path[1]) : context.variable(path[0])?.value
            self.mentioned += value.map(NodeValue.names) ?? context.nodes(selectedBy: path[0])
        }
    }
}

extension ProbeReport {
    /// Whether the target was silent or refused the connection.
    package var isUnanswered: Bool {
        self.facts.count <= 1 || self.facts["answered"] == .bool(false)
    }
}
