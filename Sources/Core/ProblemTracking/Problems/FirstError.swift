// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Finds the first failure of a command or a wait that a run has neither tolerated nor overcome.
///
/// The run's reason can lack it, because an author's message or a later failure replaces that reason.
struct FirstError: Hashable, Sendable {
    private struct Failure: Hashable, Sendable {
        let label: StepLabel
        let reason: String
    }

    /// The maximum number of characters of an error.
    private static let textLimit = 500

    private var running: [StepKey: StepLabel] = [:]
    private var failure: Failure?

    mutating func add(_ note: RunNote) {
        if case .entered(let step, _, let label) = note {
            self.running[step] = label
        }
        guard case .left(let step, let outcome, let reason) = note, let label = self.running.removeValue(forKey: step)
        else {
            return
        }
        let state = label.state
        let hasFailed = [.failed, .timedOut, .inDoubt].contains(outcome)
        if outcome == .succeeded || hasFailed && state.routes.destination(of: outcome) == state.routes.succeeded {
            // A `finish` inside a loop or a branch ends that step with a reason.
            let isOver = hasFailed || reason == nil || !["for_each", "parallel"].contains(state.action.verb)
            if isOver, self.failure?.label.key.isWithin(anyVisitOf: step) == true {
                self.failure = nil
            }
        } else if hasFailed, let reason, ["run", "request", "wait"].contains(state.action.verb),
            // A reading that fails may only select a branch.
            self.failure == nil || self.failure?.label.state.action.acting?.effect.isMutating == false
        {
            self.failure = Failure(label: label, reason: String(reason.prefix(Self.textLimit)))
        }
    }

    /// Returns the error as a sentence, or `nil` if there is none or a text already quotes it.
    func text(missingFrom text: String) -> String? {
        // A loop leaves out the target with which a command's reason begins.
        guard let failure = self.failure, let core = failure.reason.split(separator: ": ", maxSplits: 1).last,
            !text.contains(core)
        else {
            return nil
        }
        return "First error, at '\(failure.label.title ?? failure.label.state.words)': \(failure.reason)"
    }
}
