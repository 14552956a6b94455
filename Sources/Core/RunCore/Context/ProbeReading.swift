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

    init(of step: PlannedStep, order: ProbeRequest, reports: [ProbeReport], _ context: RunContext) {
        (self.step, self.order, self.reports, self.answered) = (step, order, reports, context.moment)
    }
}

extension [ProbeReading] {
    /// Makes expressions see the answers to all these probes, which are in their order, as the steps' results.
    func show(_ reports: [ProbeReport], in context: inout RunContext) {
        guard !self.isEmpty else {
            return
        }
        var (scope, rest) = (Scope(), reports[...])
        for reading in self {
            let own = [ProbeReport](rest.prefix(reading.reports.count))
            rest = rest.dropFirst(own.count)
            scope.keep(reading.step.record(of: reading.order, answeredBy: own, context), isFirst: true)
        }
        context.scopes.append(scope)
    }
}

extension PlannedStep {
    /// Returns the record that the step would have with this answer to its probe.
    func record(of order: ProbeRequest, answeredBy reports: [ProbeReport], _ context: RunContext) -> StepRecord {
        var completion = StepCompletion(.succeeded)
        let results = self.state.action.probe?.results(from: reports, for: order.targets, context) ?? []
        completion.results = self.addingOutputs(to: results)
        let declared = DeclaredFields.fields(of: self.state, after: completion)
        return StepRecord(of: self.state.step, shownAs: self.name, completion, isSingle: false, declared: declared)
    }
}

extension RunContext {
    /// Returns the readings on which a guard relies as a description of the present.
    ///
    /// One that the guard compares with something later is a baseline, and is left out. So are both ends of a
    /// difference, which holds only for the time between them.
    func currentReadings(of condition: Expression) -> [ProbeReading] {
        let paths = condition.cel.referencedPaths.map(\.path).filter {
            $0.count > 2 && $0[0] == "steps" && ["results", DeclaredFields.outputs].contains($0[2])
        }
        let records = Set(paths.map { $0[1] }).sorted().map { self.record(of: $0)?.reading?.value }
        let readings = records.compactMap { $0 }
        let readsLater =
            readings.count < records.count || readings.contains { !self.hasChanged(since: $0.answered) }
            || !self.facts(readBy: condition).isEmpty
        return readings.filter { reading in
            let alike = readings.filter { $0.order == reading.order && $0.step.id != reading.step.id }
            return !(readsLater && self.hasChanged(since: reading.answered))
                && !alike.contains { $0.step.id.index > reading.step.id.index || condition.cel.root.subtracts }
        }
    }
}

extension CELNode {
    fileprivate var subtracts: Bool {
        if case .binary(.subtract, _, _) = self.kind { true } else { self.children.contains(where: \.subtracts) }
    }
}

extension RunMachine {
    /// Returns the step and its last answer if a request repeats the probe of a guard.
    package func repeatedProbe(in request: RequestID) -> (step: StepName, reports: [ProbeReport])? {
        guard let rounds = self.knowledge.obligations?.value.rounds, rounds.request == request,
            let reading = rounds.premise?.probes.first?.reading
        else {
            return nil
        }
        return (reading.step.state.step, reading.reports)
    }
}
