// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunSimulator
import RunVocabulary

/// Finds the fields that a plan reads from one step's probe, so that the verifier varies no others there.
///
/// A field counts if its name is in an expression that the step's results can reach, which is a safe over-approximation.
struct ResultReads {
    private let plan: Plan
    private let expressions: [CELExpression]

    init(_ plan: Plan) {
        self.plan = plan
        let judged = plan.properties.compactMap { property -> CELExpression? in
            switch property {
            case .neverStep(_, let condition), .neverInTruth(_, let condition): condition.cel
            default: nil
            }
        }
        self.expressions = plan.states.flatMap(\.state.expressionsAndValues) + judged
    }

    /// Returns the words that may name a field of the step's results.
    func fields(of step: StepName) -> Set<String> {
        let carriers = self.carriers(of: step)
        let own = self.plan.states.filter { $0.state.step == step }.flatMap(\.state.conditions).map(\.cel)
        let words = (own + self.expressions.filter { Self.reads(anyOf: carriers, $0) }).flatMap { expression in
            expression.text.split { !($0.isLetter || $0.isNumber || $0 == "_") }.map(String.init)
        }
        let implied = words.flatMap { HostFunctions.fieldsRead[$0] ?? [] }
        return Set(words + implied + ["answered"])
    }

    /// Returns the steps, variables and parameters whose values may contain the step's results.
    private func carriers(of step: StepName) -> Set<String> {
        let states = self.plan.states.map(\.state)
        func holders(of step: StepName) -> [String] {
            states.filter { state in self.plan.holds(in: state) { $0.step == step } }.map { "steps.\($0.step)" }
        }
        var (carriers, count) = (Set(holders(of: step)), 0)
        while carriers.count > count {
            count = carriers.count
            for state in states {
                let values: [(name: String, value: Expression)] =
                    switch state.action {
                    case .set(let values): values.map { ($0.name, $0.value) }
                    case .forEach(let loop): [(loop.name, loop.elements)]
                    case .call(let call): call.arguments.map { ("parameters.\($0.name)", $0.value) }
                    default: []
                    }
                for (name, value) in values where Self.reads(anyOf: carriers, value.cel) {
                    // The outputs of a call are set inside it.
                    carriers.formUnion([name] + holders(of: state.step))
                }
            }
        }
        return carriers
    }

    private static func reads(anyOf names: Set<String>, _ expression: CELExpression) -> Bool {
        expression.referencedPaths.contains { $0.path == ["steps"] } || names.contains(where: expression.reads)
    }
}
