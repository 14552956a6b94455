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

    var name: String {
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
            let literals = expressions.flatMap {
                self.literals(comparedWith: path, in: $0, at: $0.root)
            }
            let isRead = expressions.contains { $0.reads(path) }
            let values = kinds.first { $0.0 == path && isRead }.map { self.values(of: $0.1, literals) } ?? []
            let isRequired = plan.parameters.contains { "parameters.\($0.name)" == path && $0.defaultValue == nil }
            return values.filter { !isRequired || $0 != .string("") }.map { OtherValue(path: path, value: $0) }
        }
    }

    /// Returns values for the texts whose defaults do not have the form that the runbook demands, such as empty ones.
    static func wellFormed(for paths: [String], in binding: RunBinding) -> [OtherValue] {
        let current =
            binding.parameters.map { ("parameters.\($0.key)", $0.value) }
            + binding.plan.allSettings.map { ("settings.\($0.setting.name)", $0.setting.value) }
        return paths.compactMap { path in
            guard case .string(let text)? = current.first(where: { $0.0 == path })?.1 else {
                return nil
            }
            return binding.plan.wellFormedValue(of: path, insteadOf: text).map {
                OtherValue(path: path, value: .string($0))
            }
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

    private static func literals(
        comparedWith path: String,
        in expression: CELExpression,
        at node: CELNode
    ) -> [CELValue] {
        guard case .binary = node.kind, expression.part(node).reads(path) else {
            return node.children.flatMap { self.literals(comparedWith: path, in: expression, at: $0) }
        }
        return self.literals(in: node)
    }

    private static func literals(in node: CELNode) -> [CELValue] {
        if case .literal(let value) = node.kind { [value] } else { node.children.flatMap(self.literals) }
    }
}

extension Verification {
    /// Returns the same verification with these values, or `nil` if one is refused.
    func with(_ values: [OtherValue]) -> Verification? {
        var (plan, parameters) = (self.actual.plan, self.actual.parameters)
        for value in values {
            if value.path.hasPrefix("parameters.") {
                parameters[value.name] = value.value
            } else if !plan.settle([value.name: value.value.text]).isEmpty {
                return nil
            }
        }
        return try? Verification(
            plan,
            parameters: parameters,
            inventory: self.actual.inventory,
            assumptions: self.assumptions
        )
    }
}
