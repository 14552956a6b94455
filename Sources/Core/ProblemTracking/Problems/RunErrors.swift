// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// The first and the latest failure of a run's commands and waits.
///
/// The run's reason can lack them, because an author's message or a later failure replaces that reason. Both are kept,
/// because the steps after the first may be a fallback that overcame it, or a rollback.
struct RunErrors: Hashable, Sendable {
    private struct Failure: Hashable, Sendable {
        let label: StepLabel
        let reason: String
        /// Whether it was tolerated, or is a reading before any change, which may only select a branch.
        var isMinor: Bool
    }

    /// The maximum number of characters of an error.
    private static let textLimit = 500

    private var running: [StepKey: StepLabel] = [:]
    private var failures: [Failure] = []

    /// Whether a note that has not been added yet ends a wait with a timeout that it expects.
    func isExpectedTimeout(_ note: RunNote) -> Bool {
        guard case .left(let step, let outcome, _) = note else {
            return false
        }
        return self.running[step]?.isExpectedTimeout(outcome) == true
    }

    mutating func add(_ note: RunNote, afterChange hasChanged: Bool) {
        if case .entered(let step, _, let label) = note {
            self.running[step] = label
        }
        guard case .left(let step, let outcome, let reason) = note, let label = self.running.removeValue(forKey: step),
            [.succeeded, .failed, .timedOut, .inDoubt].contains(outcome)
        else {
            return
        }
        if ["run", "request", "wait"].contains(label.state.action.verb) {
            let isEnding = [.onFailure, .finally, .undo, .cleanup].contains(label.role)
            // A minor failure explains the ending only if no work follows it, and a step's latest visit counts.
            self.failures.removeAll { $0.isMinor && !isEnding || $0.label.key.isWithin(anyVisitOf: step) }
            if outcome != .succeeded, !label.isExpectedTimeout(outcome), let reason {
                let failure = Failure(label: label, reason: String(reason.prefix(Self.textLimit)), isMinor: !hasChanged)
                self.failures = self.failures.prefix(1) + [failure]
            }
        }
        if label.state.routes.destination(of: outcome) == label.state.routes.succeeded {
            for index in self.failures.indices where self.failures[index].label.key.isWithin(anyVisitOf: step) {
                self.failures[index].isMinor = true
            }
        }
    }

    /// Returns the errors that a text does not quote yet, as sentences, or `nil` if there is none.
    func text(missingFrom text: String) -> String? {
        let sentences = zip(["First error", "Last error"], self.failures).compactMap { lead, failure -> String? in
            // A loop leaves out the target with which a command's reason begins.
            guard let core = failure.reason.split(separator: ": ", maxSplits: 1).last, !text.contains(core) else {
                return nil
            }
            return "\(lead), at '\(failure.label.title ?? failure.label.state.words)': \(failure.reason)"
        }
        return sentences.isEmpty ? nil : sentences.joined(separator: ". ")
    }
}
