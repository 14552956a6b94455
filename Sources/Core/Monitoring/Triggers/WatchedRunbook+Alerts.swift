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
    /// That is so if a trigger selects the label that marks the recovery or has another rule for recoveries, or if the
    /// webhook can only inhibit.
    package func expects(_ recovery: Alert) -> Bool {
        guard !recovery.isExplicitRecovery else {
            return false
        }
        guard let trigger = self.trigger(for: recovery) else {
            return self.isInhibited(by: recovery)
        }
        return !recovery.isRecovery(for: trigger) || trigger.labels.contains { $0.name == recovery.recoveryLabel }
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
            // A default node is not the one that the alert is about.
            let isNode = self.nodeParameters.contains(pair.name)
            guard let label = alert.label(pair.value), !isNode || !label.isEmpty else {
                guard !isNode, let value = values[pair.name] ?? parameter.defaultValue else {
                    throw MissingLabel(
                        text: "it has no label '\(pair.value)', which the parameter '\(pair.name)' needs"
                    )
                }
                values[pair.name] = value
                continue
            }
            if label == alert.structuredLabel(pair.value), !parameter.kind.isList || !label.hasPrefix("[") {
                let shape = parameter.kind.isList ? "a list of texts or numbers" : "a single value"
                throw MissingLabel(
                    text: "its field '\(pair.value)' is not \(shape), which the parameter '\(pair.name)' needs"
                )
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
            if let problem = parameter.textProblem(with: fact) {
                throw MissingLabel(text: "its label '\(pair.value)' is refused: \(problem)")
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

    /// Returns the labels that the runbook reads from a webhook.
    func labelNames(ofWebhook name: String) -> [String] {
        var names: [String] = []
        for trigger in self.expectedAlerts where trigger.kind == .webhook && trigger.name == name {
            names += trigger.labels.map(\.name) + trigger.parameters.map(\.value)
            names += (trigger.resolvedWhen ?? []).map(\.name) + (trigger.identifiedBy ?? [])
        }
        for trigger in self.plan.alerts ?? [] {
            if case .alert(let other, let same)? = trigger.unless?.sign, trigger.name == name || other.name == name {
                names += same
            }
        }
        return names
    }

    /// The triggers and inhibit rules that wait for an alert, webhook or schedule.
    var expectedAlerts: [PlanAlert] {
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

extension PlanParameter.Kind {
    fileprivate var isList: Bool {
        if case .nodes = self { true } else { self == .list }
    }
}
