// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunPlan
import RunVocabulary

/// Matches alerts and webhooks to a runbook's triggers.
extension WatchedRunbook {
    /// Returns the trigger that matches an alert, if any.
    package func trigger(for alert: Alert) -> PlanAlert? {
        (self.plan.alerts ?? []).first { alert.fits($0) }
    }

    /// Whether `alert` reports the end of `firing`, an alert or webhook that triggers this runbook.
    package func isRecovery(_ alert: Alert, of firing: Alert) -> Bool {
        alert.isRecovery(of: firing, for: self.trigger(for: firing))
    }

    /// Whether the runbook waits for a webhook that looks like a recovery, which then counts as an ordinary one too.
    ///
    /// That is so if a trigger selects the label that marks the recovery, or if the webhook can only inhibit.
    package func expects(_ recovery: Alert) -> Bool {
        guard let label = recovery.recoveryLabel else {
            return false
        }
        return self.trigger(for: recovery)?.labels.contains { $0.name == label } ?? self.isInhibited(by: recovery)
    }

    struct MissingLabel: Error {
        let text: String
    }

    /// Returns the parameters for a run that handles an alert: the configured values plus those from its labels.
    func parameters(from alert: Alert, _ trigger: PlanAlert) throws(MissingLabel) -> [String: Fact] {
        var values = self.parameters
        for pair in trigger.parameters {
            guard let parameter = self.plan.parameters.first(where: { $0.name == pair.name }) else {
                continue
            }
            guard let label = alert.label(pair.value) else {
                guard let value = values[pair.name] ?? parameter.defaultValue else {
                    throw MissingLabel(
                        text: "it has no label '\(pair.value)', which the parameter '\(pair.name)' needs"
                    )
                }
                values[pair.name] = value
                continue
            }
            if let problem = self.nodeParameters.problem(of: pair.name, for: label) {
                throw MissingLabel(text: "its label '\(pair.value)' (\(label.prefix(100).printable)) \(problem)")
            }
            let text = self.nodeParameters.value(of: pair.name, for: label)
            guard let fact = ParameterText.fact(text, of: parameter.kind) else {
                throw MissingLabel(
                    text: "its label '\(pair.value)' is not valid for the parameter '\(pair.name)'; expected "
                        + "\(parameter.kind.example)"
                )
            }
            guard parameter.isFixed != true || fact == parameter.defaultValue else {
                throw MissingLabel(
                    text:
                        "its label '\(pair.value)' has another value, but \(parameter.refusalToOverride(in: self.name))"
                )
            }
            values[pair.name] = fact
        }
        return values
    }

    /// Whether an alert triggers or inhibits the runbook.
    package func isConcerned(by alert: Alert) -> Bool {
        self.trigger(for: alert) != nil || self.isInhibited(by: alert)
    }

    /// The names of the alerts that can start or inhibit the runbook.
    package var alertNames: [String] {
        self.expectedAlerts.map(\.name)
    }

    /// The labels that the runbook reads from alerts and webhooks.
    package var labelNames: [String] {
        let compared = (self.plan.alerts ?? []).flatMap { trigger -> [String] in
            if case .alert(_, let same)? = trigger.unless?.sign { same } else { [] }
        }
        return compared + self.expectedAlerts.flatMap { $0.labels.map(\.name) + $0.parameters.map(\.value) }
    }

    private var expectedAlerts: [PlanAlert] {
        let alerts = self.plan.alerts ?? []
        let inhibitors = (self.plan.triggers.compactMap(\.unless) + alerts.compactMap(\.unless)).compactMap {
            if case .alert(let alert, _) = $0.sign { alert } else { nil }
        }
        return alerts + inhibitors
    }

    func isInhibited(by alert: Alert) -> Bool {
        self.plan.triggers.contains { $0.unless?.isMet(by: alert) ?? false }
            || (self.plan.alerts ?? []).contains { $0.unless?.isMet(by: alert) ?? false }
    }
}
