// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunVocabulary

/// A departure from the first assumption about data that a scenario lacks.
enum Alternative: Hashable, Sendable {
    /// The expression with this text has another result.
    case result(String, Guesser.Preference)
    /// The step's probe finds whatever the conditions need, not a typical server.
    case isAtypical(StepName)
    /// The step's command starts the failed nodes that it names.
    case repairs(StepName)

    /// Whether it can make a run skip a command.
    fileprivate var skipsWork: Bool {
        if case .result(_, let preference) = self { [.isFalse, .size(0)].contains(preference) } else { false }
    }
}

/// The assumptions that a simulation has made so far, which a search can revise.
struct AssumptionLog: Sendable {
    /// The possible alternatives, in the order in which they arose.
    private var alternatives: [Alternative] = []
    /// The number of them that arose before the last command that changes something.
    private var settled = 0
    /// Whether a step has failed after such a command, which the simulated cluster or a guard rail may have decided.
    private var hasStepFailed = false
    /// Whether the run has left its main steps.
    private var isEnding = false
    /// The number of main steps that the run has entered.
    private(set) var progress = 0

    mutating func offer(_ alternative: Alternative) {
        if !self.alternatives.contains(alternative) {
            // The search starts at the end of the list.
            self.alternatives.insert(alternative, at: self.isEnding ? 0 : self.alternatives.count)
            self.settled += self.isEnding ? 1 : 0
        }
    }

    mutating func recordEntry(to step: StepKey) {
        self.isEnding = self.isEnding || step.isUndo || step.isIn("finally/") || step.isIn("on_failure/")
        self.progress += self.isEnding ? 0 : 1
    }

    mutating func recordChange() {
        self.settled = self.hasStepFailed || self.isEnding ? self.settled : self.alternatives.count
    }

    mutating func recordFailure() {
        self.hasStepFailed = true
    }

    /// The alternatives that cannot hide a failure, the latest first: none skips a command that has led to one.
    func harmlessAlternatives(afterHarm isHarmed: Bool) -> [Alternative] {
        self.alternatives.enumerated().reversed().filter { index, alternative in
            !alternative.skipsWork || index >= self.settled || !(self.hasStepFailed || isHarmed)
        }.map(\.element)
    }
}
