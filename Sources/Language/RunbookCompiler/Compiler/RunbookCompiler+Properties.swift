// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Compiles the properties that `selfheal verify` checks.
extension RunbookCompiler {
    /// Compiles a property.
    ///
    /// One that names several steps expands to one property for each pair.
    mutating func properties(_ syntax: PropertySyntax) -> [PlanProperty] {
        guard case .before(let first, let then) = syntax else {
            return self.property(syntax).map { [$0] } ?? []
        }
        for step in first + then {
            self.checkStepExists(step)
        }
        return then.flatMap { later in
            first.map { .before(first: StepName($0.value), then: StepName(later.value)) }
        }
    }

    private mutating func property(_ syntax: PropertySyntax) -> PlanProperty? {
        switch syntax {
        case .neverStep(let step, let unless, let isAboutTruth):
            self.checkStepExists(step)
            return self.expression(unless, expecting: .bool, in: self.environment.selectionsOnly).map {
                isAboutTruth
                    ? .neverInTruth(step: StepName(step.value), unless: $0)
                    : .neverStep(step: StepName(step.value), unless: $0)
            }
        case .neverTogether(let steps, let span):
            for step in steps {
                self.checkStepExists(step)
            }
            if steps.count != 2 {
                self.report(.notTwoSteps(steps.count, at: span))
            }
            return .neverTogether(steps.map { StepName($0.value) })
        case .before: return nil
        case .atMost(let count, let selection):
            let names = self.syntax.selectionRoles.map(\.name)
            if !names.contains(selection.value) {
                self.report(.unknownSelection(selection.value, at: selection.span, known: names))
            }
            return .atMost(downByUs: count.value, of: selection.value)
        case .everyPathNotifies(let channel, let unless):
            return .everyPathNotifies(channel: channel.value, unless: unless?.value)
        case .everyPathEndsWithin(let span): return .everyPathEndsWithin(span.value)
        case .everyPathPasses(let step, let unless):
            self.checkStepExists(step)
            return .everyPathPasses(step: StepName(step.value), unless: unless?.value)
        case .afterInDoubt(let step, let remedy):
            self.checkStepExists(step)
            self.checkStepExists(remedy)
            return .afterInDoubt(step: StepName(step.value), remedy: StepName(remedy.value))
        case .possible(let outcome): return .possible(ends: outcome.value)
        case .exclusive(let periods):
            return .exclusive(
                periods: periods.map {
                    PlanProperty.Period(
                        name: $0.name,
                        isInitial: $0.isInitial,
                        from: self.names($0.from) + self.steps(mayBe: $0.fromCalls),
                        until: self.names($0.until) + self.steps(being: $0.untilCalls)
                    )
                }
            )
        case .everyChange(let after, let until): return .everyChange(after: self.names(after), until: self.names(until))
        }
    }

    private mutating func names(_ steps: [Spanned<String>]) -> [StepName] {
        for step in steps {
            self.checkStepExists(step)
        }
        return steps.map { StepName($0.value) }
    }

    /// Warns about properties of a step without actions.
    ///
    /// They hold vacuously, which would hide a wrong step name.
    mutating func warnOfIdleProperties(_ plan: Plan) {
        for property in self.syntax.properties {
            let steps: [Spanned<String>] =
                switch property {
                case .neverStep(let step, _, _), .afterInDoubt(let step, _): [step]
                case .neverTogether(let steps, _): steps
                case .exclusive(let periods): periods.flatMap(\.from)
                case .everyChange(_, let until): until
                case .before, .atMost, .everyPathNotifies, .everyPathEndsWithin, .everyPathPasses, .possible: []
                }
            for step in steps where !plan.acts(in: StepName(step.value)) {
                self.report(.idleProperty(step.value, at: step.span))
            }
        }
    }

    private mutating func checkStepExists(_ step: Spanned<String>) {
        if !self.environment.steps.contains(step.value) {
            self.report(.unknownStep(step.value, at: step.span, known: self.environment.steps.names, elsewhere: nil))
        }
    }
}
