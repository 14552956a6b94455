// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
import RunPlan
package import RunVocabulary

/// The request and the answer of a `probe` step, with which a guard over its results can be evaluated again.
struct ProbeReading: Hashable, Sendable {
    let step: PlannedStep
    let order: ProbeRequest
    let reports: [ProbeReport]
    let answered: FactFreshness.Question
    /// The facts of the nodes that the guard reads beside it.
    fileprivate var nodeFacts: [ProbeReport] = []

    init(of step: PlannedStep, order: ProbeRequest, reports: [ProbeReport], _ context: RunContext) {
        (self.step, self.order, self.reports, self.answered) = (step, order, reports, context.moment)
    }

    /// Makes expressions see these reports as the step's results.
    func show(_ reports: [ProbeReport], in context: inout RunContext) {
        context.observe(self.nodeFacts)
        var scope = Scope()
        scope.keep(self.step.record(of: self.order, answeredBy: reports, context), isFirst: true)
        context.scopes.append(scope)
    }
}

extension PlannedStep {
    /// Returns the record that the step would have with this answer to its probe.
    func record(of order: ProbeRequest, answeredBy reports: [ProbeReport], _ context: RunContext) -> StepRecord {
        var completion = StepCompletion(.succeeded)
        let results = self.state.action.probe?.results(from: reports, for: order.targets, context) ?? []
        completion.results = self.addingOutputs(to: results)
        let declared = DeclaredFields.fields(of: self.state, after: completion, in: context.binding)
        return StepRecord(of: self.state.step, shownAs: self.name, completion, isSingle: false, declared: declared)
    }
}

extension RunContext {
    /// Returns the readings on which a guard relies as a description of the present.
    ///
    /// One that a change of the run or the same probe has followed is a baseline for a comparison, and is left out.
    func currentReadings(of condition: Expression) -> [ProbeReading] {
        let paths = condition.cel.referencedPaths.map(\.path).filter {
            $0.count > 2 && $0[0] == "steps" && ["results", DeclaredFields.outputs].contains($0[2])
        }
        let readings = Set(paths.map { $0[1] }).sorted().compactMap { self.record(of: $0)?.reading?.value }
        return readings.filter { reading in
            !self.hasChanged(since: reading.answered)
                && !readings.contains { $0.order == reading.order && $0.step.id.index > reading.step.id.index }
        }
        .map { reading in
            var reading = reading
            reading.nodeFacts = self.facts(readBy: condition)
            return reading
        }
    }
}

extension RunMachine {
    /// Returns the step and its last answer if a request repeats the probe of a guard.
    package func repeatedProbe(in request: RequestID) -> (step: StepName, reports: [ProbeReport])? {
        guard let rounds = (self.knowledge.obligations?.value.rules as? Obligations)?.rounds, rounds.request == request,
            let premise = rounds.premise, let reading = premise.reading
        else {
            return nil
        }
        return (reading.step.state.step, premise.facts)
    }
}
