// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension PlanParameter {
    /// Whether it is a text with the name of a secret, whose value would be stored as it is.
    package var isPlainSecret: Bool {
        (self.kind == .string || self.kind == .list) && SecretNames.isSecret(self.name)
    }

    /// Returns the reason why a fixed parameter cannot have another value.
    package func refusalToOverride(in runbook: String) -> String {
        guard !self.isPlainSecret else {
            return "the configuration supplies the parameter '\(self.name)' of '\(runbook)' as a secret, and another "
                + "value would be stored as plain text; change it there, or declare it with 'type: secret'"
        }
        return "the parameter '\(self.name)' of '\(runbook)' is fixed at '\(self.defaultValue?.text ?? "")' by "
            + "'fixed_parameters' in the configuration, and cannot be overridden"
    }
}

extension Plan {
    /// Returns the reason why a run cannot start if a value differs from a fixed parameter or is an invalid text.
    package func refusal(of values: [String: Fact]) -> String? {
        self.parameters.first { $0.isFixed == true && values[$0.name] != $0.defaultValue }?
            .refusalToOverride(in: self.runbook)
            ?? self.parameters.lazy.compactMap { parameter in values[parameter.name].flatMap(parameter.textProblem) }
            .first
    }

    /// Changes the parameters of this runbook and of each one that it calls.
    package mutating func changeParameters(_ change: (_ runbook: String, inout [PlanParameter]) -> Void) {
        let name = self.runbook
        change(name, &self.parameters)
        for region in self.regions.indices {
            for state in self.regions[region].states.indices {
                if case .call(var action) = self.regions[region].states[state].action {
                    change(action.runbook, &action.parameters)
                    self.regions[region].states[state].action = .call(action)
                }
            }
        }
    }
}
