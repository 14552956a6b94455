// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The reasons why a fact is unknown.
extension CELUnknown {
    static func notInInventory(_ node: NodeName) -> Self {
        Self("'\(node)' is \(ProblemPhrase.notInInventory)")
    }

    static func notInInventory(_ nodes: [NodeName], selection: String) -> Self {
        let names = nodes.map(\.text).joined(separator: ", ")
        return Self("'\(selection)' names nodes that are \(ProblemPhrase.notInInventory): \(names)")
    }

    static func noID(_ node: NodeName) -> Self {
        Self("\(node) has no id in the inventory")
    }

    static func notObserved(_ node: NodeName) -> Self {
        Self("\(node) has not been observed")
    }

    static func notObserved(_ field: String, of node: NodeName, problem: Fact?) -> Self {
        Self("\(node): '\(field)' was not observed\(self.suffix(problem))")
    }

    /// The target is `nil` if the engine itself ran the probe or command.
    static func notInResult(_ field: String, of target: NodeName?, problem: Fact?) -> Self {
        Self("\(target?.text ?? "the engine"): '\(field)' is not known\(self.suffix(problem))")
    }

    /// The outcome is `nil` if the step was not reached.
    static func noResults(of step: String, outcome: Outcome?) -> Self {
        switch outcome {
        case nil: Self("'\(step)' was not reached")
        case .skipped: Self("'\(step)' was skipped")
        case .refused: Self("'\(step)' was refused")
        default: Self("'\(step)' saw nothing")
        }
    }

    private static func suffix(_ problem: Fact?) -> String {
        if case .string(let text) = problem, !text.isEmpty { ": \(text)" } else { "" }
    }
}
