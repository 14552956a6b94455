// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles the triggers that have a condition.
extension RunbookCompiler {
    mutating func trigger(_ syntax: TriggerSyntax, giving declared: [PlanParameter]) -> PlanTrigger? {
        var scope = self.environment.selectionsOnly
        scope.addSymptoms()
        let forEach = syntax.forEach.flatMap { self.nodes(of: $0, in: syntax) }
        if let name = syntax.forEach?.name.value {
            scope.add(name, .record(ResultTypes.node))
        }
        let parameters = syntax.parameters.compactMap { self.argument($0, among: declared, in: scope) }
        guard let condition = self.expression(syntax.condition, expecting: .bool, in: scope) else {
            return nil
        }
        var trigger = PlanTrigger(condition: condition, holdsFor: syntax.holdsFor?.value ?? .zero)
        trigger.title = syntax.title?.value
        trigger.computedHoldsFor = syntax.computedHoldsFor.flatMap { self.holdTime($0, among: declared) }
        self.checkReadsNoNodeParameter([condition] + parameters.map(\.value), in: syntax)
        trigger.parameters = parameters.isEmpty ? nil : parameters
        trigger.times = (syntax.times?.value).map { PlanTimes(count: $0.count, window: $0.window) }
        trigger.unless = syntax.unless.flatMap { self.inhibitor($0, in: scope) }
        trigger.cooldown = syntax.cooldown?.value
        trigger.limit = syntax.limit?.value.count
        trigger.limitWindow = syntax.limit?.value.window
        trigger.objection = syntax.objection.flatMap { self.expression($0, expecting: .string, in: scope) }
        if let forEach {
            trigger.forEach = forEach
            // The facts of the variable are those of the selections that it ranges over.
            if condition.reads.contains(forEach.name) {
                let lists = self.environment.selectionsOnly.nodeNames(in: forEach.nodes.cel)
                let reads = Set(condition.reads + lists).subtracting([forEach.name]).sorted()
                trigger.condition = Expression(condition.cel, place: condition.place, reads: reads)
            }
        }
        return trigger
    }

    private mutating func nodes(of syntax: TriggerSyntax.ForEach, in trigger: TriggerSyntax) -> PlanTrigger.ForEach? {
        let name = syntax.name
        if TypeEnvironment.reservedNames.contains(name.value) {
            self.report(.reservedName(name.value, at: name.span))
        } else if let selection = self.syntax.selections.first(where: { $0.name.value == name.value }) {
            self.report(.hiddenName(name.value, at: name.span, first: selection.name.span))
        }
        let values = trigger.parameters.map { $0.value?.cel }
        if values.allSatisfy({ $0?.freeNames.contains(name.value) == false }) {
            self.report(.nodeNotPassed(name.value, at: name.span))
        }
        let type = CELType.list(.record(ResultTypes.node))
        guard let nodes = self.expression(syntax.nodes, expecting: type, in: self.environment.selectionsOnly) else {
            return nil
        }
        if !nodes.reads.isEmpty {
            self.report(.observedTriggerList(at: syntax.nodes.span))
        }
        return PlanTrigger.ForEach(name: name.value, nodes: nodes)
    }

    private mutating func argument(
        _ syntax: CallSyntax.Argument,
        among declared: [PlanParameter],
        in scope: TypeScope
    ) -> NamedExpression? {
        self.checkThatTriggersMayGive(syntax.name)
        let kind = declared.first { $0.name == syntax.name.value }?.kind
        let given =
            kind?.holdsNodes == true ? syntax.value?.cel.map { $0.check(in: scope.environment(for: $0)).0 } : nil
        let wanted = given.flatMap { kind?.takesNames($0) == true ? $0 : nil } ?? kind?.type
        let value = syntax.value.flatMap { self.expression($0, expecting: wanted, in: scope) }
        return value.map { NamedExpression(name: syntax.name.value, value: $0) }
    }
}

extension Diagnostic {
    static func symptomOutsideTrigger(_ function: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(690),
            severity: .error,
            message: "'\(function)' can be used only in a trigger",
            span: span,
            help: "a run decides from its own probes; add a 'probe' step, and read its results"
        )
    }

    fileprivate static func nodeNotPassed(_ name: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(271),
            severity: .error,
            message: "no parameter of the trigger uses '\(name)', so a run cannot know its node",
            span: span,
            help: "add parameters: { node: \(name).name }, and declare 'node' under the runbook's 'parameters'"
        )
    }

    fileprivate static func observedTriggerList(at span: SourceSpan) -> Self {
        Self(
            code: Code(272),
            severity: .error,
            message: "the nodes of a trigger's 'for_each' must not depend on probe results",
            span: span,
            help: "list all nodes in 'in', and test their state in 'condition'"
        )
    }
}
