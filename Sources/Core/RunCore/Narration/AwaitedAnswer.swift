// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The thing that keeps a run from going on, for the refusals that this run causes.
package struct AwaitedAnswer: Hashable, Sendable {
    /// The words that follow the run's name, with the command that answers it.
    package let text: String
    /// Whether a command is in doubt, which another run could repeat.
    package let isDoubt: Bool
}

extension RunMachine {
    /// `nil` if the run has ended, or is working.
    package var awaitedAnswer: AwaitedAnswer? {
        guard self.outcome == nil else {
            return nil
        }
        let run = self.binding.run
        if let doubt = self.doubts.first {
            let command = self.name(ofPlace: doubt.step.stepName.text) + (doubt.target.map { " on \($0)" } ?? "")
            return AwaitedAnswer(
                text: "waits for an operator, because the result of \(command) is in doubt. "
                    + "Check whether the command took effect, then record that: \(doubt.settleCommand(in: run))",
                isDoubt: true
            )
        }
        if let gate = self.openGates.first?.gate {
            let commands = gate.commands(in: run).joined(separator: ". ")
            return AwaitedAnswer(text: "waits for \(gate.kind.noun). \(commands)", isDoubt: false)
        }
        return self.pause.map { AwaitedAnswer(text: "is paused: \($0.text). \($0.remedy(for: run))", isDoubt: false) }
    }
}
