// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunActions
import RunCore
package import RunPlan
import RunReports
import RunVocabulary
import SelfhealEngine

extension StepOutline {
    /// The line width for remote callers, who wrap lines themselves.
    static let width = 400

    init(_ step: PlanPreview.Step, in plan: Plan, phase: String? = nil, room: Int = Self.width) {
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
            lines: (step.details(room: room) + step.routes(in: plan, room: room)).map(\.printableLines)
        )
        let expressions = step.state.expressionLines
        (self.phase, self.expressions) = (phase, expressions.isEmpty ? nil : expressions.map(\.printable))
    }
}

extension PlanOutline {
    /// Describes a run without contacting a host; conditions are shortened to `room` characters.
    package init(of binding: RunBinding, room: Int? = nil) async {
        let (preview, room) = (PlanPreview(showing: binding), room ?? StepOutline.width)
        self.init(
            runbook: binding.plan.runbook,
            digest: binding.plan.digest,
            bestMilliseconds: preview.shortest.count,
            worstMilliseconds: preview.worstMilliseconds,
            steps: preview.outline.map { StepOutline($0.step, in: binding.plan, phase: $0.phase, room: room) }
        )
        self.description = binding.plan.description
        let changing = preview.steps.filter { $0.state.action.acting?.effect.isMutating ?? false }
        self.hosts = Set(changing.flatMap { $0.targets?.candidates ?? [] }).inNaturalOrder.map(\.text)
        self.confirmation = binding.digest
        let report = await DryRun.offline(binding, width: room)
        self.ending = report.ending
        self.phases = PhaseOutline(of: binding.plan, sending: report.entries.compactMap(\.action))?.lines
        self.job = report.entries.map {
            JobEntry(kind: $0.kind.rawValue, text: $0.text, conditions: $0.conditions, shown: $0.shown)
        }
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
            expectation: parameter.kind.example + (parameter.pattern.map { " that matches \($0)" } ?? ""),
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
