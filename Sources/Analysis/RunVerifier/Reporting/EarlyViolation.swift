// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookCompiler

/// A violated property, reported while the search is still running.
package struct EarlyViolation: Sendable {
    package let property: Property
    /// The property and its counterexample, in the form of the report.
    package let text: String
    /// Whether the counterexample needs a guess, so that the report may turn it into a warning.
    package let needsGuess: Bool
}

extension Verification {
    /// Returns the search's callback, which passes on the violations that the report cannot excuse.
    func reporter(to receive: @escaping (EarlyViolation) -> Void) -> (Explorer.Violation, Explorer) -> Void {
        { violation, explorer in
            let property = violation.property
            guard !self.mayExcuse(property) else {
                return
            }
            let trace = TraceBuilder(explorer).trace(of: violation)
            let name =
                if case .own(let index) = property { self.actual.plan.properties[index].text } else { property.text }
            let lines = VerificationReport.lines(ofViolated: name, reason: trace.violation, trace)
            receive(
                EarlyViolation(
                    property: property,
                    text: lines.joined(separator: "\n"),
                    needsGuess: !trace.guesses.isEmpty
                )
            )
        }
    }

    /// Whether a counterexample may end up as a warning, or as no finding at all.
    private func mayExcuse(_ property: Property) -> Bool {
        let plan = self.actual.plan
        switch property {
        case .warning: return true
        case .operatorIsNotified:
            return plan.reportingExemption != nil
                || self.assumptions.waivers.waive(.failureIsReported, in: plan.runbook)
        case .own(let index):
            // The author has made the first step optional.
            guard case .before(let first, _) = plan.properties[index],
                let when = plan.states.first(where: { $0.state.step == first })?.state.when
            else {
                return false
            }
            return when.cel.freeNames.allSatisfy(["parameters", "settings"].contains)
                || self.assumptions.kafka.onEvidence != nil
        default: return false
        }
    }
}
