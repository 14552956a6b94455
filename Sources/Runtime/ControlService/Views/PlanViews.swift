// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunCore
import RunPlan
import RunReports
import RunVocabulary

extension StepOutline {
    /// The line width for remote callers, who wrap lines themselves.
    static let width = 400

    init(_ step: PlanPreview.Step, in plan: Plan, phase: String? = nil) {
        let effect = step.state.action.acting?.effect
        self.init(
            step: step.state.step.text,
            verb: step.state.action.verb,
            title: step.state.shownTitle,
            effect: effect?.rawValue,
            irreversible: effect?.endangersData == true && step.state.undo == nil,
            region: plan[step.region].role.rawValue,
            depth: step.depth,
            heading: step.heading,
            lines: (step.details(room: Self.width) + step.routes(in: plan, room: Self.width)).map(\.printableLines)
        )
        let expressions = step.state.expressionLines
        (self.phase, self.expressions) = (phase, expressions.isEmpty ? nil : expressions.map(\.printable))
    }
}

extension PlanPreview {
    /// `nil` if the run has no time limit.
    var worstMilliseconds: Int64? {
        self.longest == Self.endless ? nil : self.longest.count
    }
}

extension ValueField {
    init(_ parameter: PlanParameter) {
        let (type, values): (String, [String]) =
            switch parameter.kind {
            case .string: ("string", [])
            case .int: ("int", [])
            case .bool: ("bool", [])
            case .duration: ("duration", [])
            case .secret: ("secret", [])
            case .list: ("list", [])
            case .node: ("node", [])
            case .nodes: ("nodes", [])
            case .choice(let values): ("enum", values)
            }
        self.init(
            name: parameter.name,
            type: type,
            values: values,
            expectation: parameter.kind.example,
            defaultText: parameter.defaultValue.map(ParameterText.text),
            description: parameter.description
        )
        self.isFixed = parameter.isFixed
    }

    init(_ input: ApprovalInput, agreed: String?) {
        self.init(
            name: input.name,
            type: input.type.kind.rawValue,
            values: input.type.values,
            expectation: input.type.expectation,
            defaultText: input.defaultText,
            description: input.description,
            agreed: agreed
        )
    }
}
