// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The part of `plan`'s text that is the same with and without `--server`.
extension PlanOutline {
    /// A longer job is shown by its phases.
    private static let jobLimit = 60

    /// Returns the job, followed by the steps that only a failure leads to, or with `listsAllSteps` by every step.
    func lines(listsAllSteps: Bool) -> [String] {
        if !listsAllSteps, let phases = self.phases, (self.job?.count ?? 0) > Self.jobLimit {
            return phases.map(\.printable) + ["", "For every step with its conditions, add --expressions."]
        }
        var lines = self.description.map { [$0.asParagraphs, ""] } ?? []
        lines += (self.job ?? []).map(\.shown) + (self.ending.map { [$0] } ?? [])
        // The API does not send the job.
        let listsAllSteps = listsAllSteps || self.job == nil
        let steps = listsAllSteps ? self.steps : self.failureSteps
        lines += steps.isEmpty ? [] : ["", listsAllSteps ? "All steps:" : "If the run fails:"]
        for step in steps {
            let indent = String(repeating: "    ", count: step.depth)
            let region = ["on_failure", "finally"].contains(step.region) ? "\(step.region): " : ""
            let details = step.lines + (listsAllSteps ? step.expressions ?? [] : [])
            lines += step.phase.map { ["\(indent)── \($0) ──"] } ?? []
            // The further lines of a multi-line argument must not look like steps.
            lines +=
                ["\(indent)\(region)\(step.heading.printable)"]
                + details.map { "\(indent)    " + $0.replacing("\n", with: "\n\(indent)            | ") }
        }
        return lines.map(\.printableLines)
    }

    /// The undos and the steps of `on_failure`, with the steps inside them.
    private var failureSteps: [StepOutline] {
        var outermost: Int?
        return self.steps.compactMap { step in
            if step.depth <= outermost ?? .max {
                outermost = ["undo", "on_failure"].contains(step.region) ? step.depth : nil
            }
            var step = step
            step.depth -= outermost ?? 0
            return outermost == nil ? nil : step
        }
    }
}
