// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// A value other than the default of a parameter or a setting, which may open steps that the default rules out.
struct OtherValue {
    /// `parameters.NAME` or `settings.NAME`.
    let path: String
    let value: Fact

    private var name: String {
        String(self.path.drop { $0 != "." }.dropFirst())
    }

    var text: String {
        "\(self.name)=\(self.value.text)"
    }

    /// Returns the values worth trying for these parameters and settings.
    static func all(for paths: [String], in plan: Plan) -> [OtherValue] {
        let kinds =
            plan.parameters.map { ("parameters.\($0.name)", $0.kind) }
            + plan.allSettings.map { ("settings.\($0.setting.name)", $0.setting.kind) }
        let expressions = plan.states.flatMap { $0.state.conditions + $0.state.lists }.map(\.cel)
        return paths.flatMap { path in
            let literals = expressions.filter { $0.text.firstRange(of: path) != nil }.flatMap {
                self.literals(in: $0.root)
            }
            let values = kinds.first { $0.0 == path }.map { self.values(of: $0.1, literals) } ?? []
            return values.map { OtherValue(path: path, value: $0) }
        }
    }

    private static func values(of kind: PlanParameter.Kind, _ literals: [CELValue]) -> [Fact] {
        let words = ["example"] + literals.compactMap { if case .string(let word) = $0 { word } else { nil } }
        let numbers = literals.compactMap { if case .int(let number) = $0 { number } else { nil } }
        return switch kind {
        case .bool: [.bool(true), .bool(false)]
        case .choice(let values): values.map { .string($0) }
        case .string: (words + [""]).map { .string($0) }
        case .list: words.map { .strings([$0]) } + [.strings([])]
        case .int: numbers.flatMap { [$0, $0 &+ 1, $0 &- 1] }.map { .int($0) }
        case .duration: [.span(.zero), .span(.minutes(1))]
        case .secret, .node, .nodes: []
        }
    }

    private static func literals(in node: CELNode) -> [CELValue] {
        if case .literal(let value) = node.kind { [value] } else { node.children.flatMap(self.literals) }
    }

    /// Returns the same verification with this value, or `nil` if the value is refused.
    func applied(to verification: Verification) -> Verification? {
        var (plan, parameters) = (verification.actual.plan, verification.actual.parameters)
        if self.path.hasPrefix("parameters.") {
            parameters[self.name] = self.value
        } else if !plan.settle([self.name: self.value.text]).isEmpty {
            return nil
        }
        return try? Verification(
            plan,
            parameters: parameters,
            inventory: verification.actual.inventory,
            assumptions: verification.assumptions
        )
    }
}
