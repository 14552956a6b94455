// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
import RunPlan
import RunVocabulary

/// A probe whose result a dry run assumes, and can still send once to show what is true now.
///
/// The answer decides nothing, because it lacks the effect of the earlier commands.
package struct Lookup: Hashable, Sendable {
    package let order: ProbeRequest
    private let step: PlannedStep
    /// The values that the step's condition sees.
    private let context: CopyOnWriteBox<RunContext>

    /// Returns `nil` if the probe depends on a value that the dry run lacks, or may write.
    init?(_ order: ProbeRequest, of step: StepMachine, _ context: RunContext) {
        let names: NamedValues = order.targets.first.map { ["target": NodeValue.value(of: $0, in: context)] } ?? [:]
        guard let probe = step.planned.state.action.probe, ![.kafkaCanary, .plugin].contains(probe.descriptor),
            !order.targets.contains(where: \.isPlaceholder),
            !probe.templates.contains(where: { context.isUndecided($0, with: names) })
        else {
            return nil
        }
        var values = context
        values.dryRun = nil
        (self.order, self.step, self.context) = (order, step.planned, CopyOnWriteBox(values))
    }

    /// Says what the condition is with this answer, as in `false: the status is 503`; `nil` if there is no condition.
    package func verdict(on reports: [ProbeReport]) -> String? {
        guard let probe = self.step.state.action.probe else {
            return nil
        }
        let context = self.context.value
        if case .wait(let action) = self.step.state.action {
            let results = self.step.addingOutputs(to: probe.results(from: reports, for: self.order.targets, context))
            return Self.text(of: action.verdict(on: results, context)) {
                context.explanation(ofFalse: action.until, on: results)
            }
        }
        return self.step.acting?.verify.flatMap { verify in
            let names = verify.names(for: reports, on: self.order.targets, context)
            return Self.text(of: context.verdict(on: verify.expect, with: names)) {
                context.explanation(ofFalse: verify.expect, with: names)
            }
        }
    }

    /// Returns the record that the step would have with this answer.
    func record(with reports: [ProbeReport]) -> StepRecord {
        self.step.record(of: self.order, answeredBy: reports, self.context.value)
    }

    /// Returns `nil` if the condition also reads something that the dry run has not executed.
    static func text(of verdict: Verdict, ifFalse explanation: () -> String) -> String? {
        switch verdict {
        case .holds: "true"
        case .fails: "false: \(explanation())"
        case .unknown(let reason) where reason.contains(CommandReport.assumedReason): nil
        // The reason names the engine as the target of a probe that has none.
        case .unknown(let reason): "unknown: \(reason.replacing("the engine: ", with: ""))"
        }
    }
}
