// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

extension Alert {
    /// Whether the sender has marked it as `resolved`, which no trigger can override.
    var isExplicitRecovery: Bool {
        !self.isFiring && self.recoveryLabel == nil && !self.isRecoveryByRule
    }

    /// Whether it has the labels under the trigger's `resolved_when`.
    func meetsRecoveryRule(of trigger: PlanAlert) -> Bool {
        guard let rule = trigger.resolvedWhen else {
            return false
        }
        let met = Set(rule.filter { self.label($0.name) == $0.value }.map(\.name))
        return rule.allSatisfy { met.contains($0.name) }
    }

    /// Returns the webhook as a recovery if it is one for any of its triggers, and as firing otherwise.
    func classified(by triggers: [PlanAlert]) -> Alert {
        var alert = self
        if self.isFiring, triggers.contains(where: self.meetsRecoveryRule) {
            (alert.isFiring, alert.isRecoveryByRule) = (false, true)
        }
        return triggers.isEmpty || triggers.contains { alert.isRecovery(for: $0) } ? alert : self.marked(isFiring: true)
    }

    /// Whether it reports a recovery, by the trigger's `resolved_when` or else by the built-in states.
    func isRecovery(for trigger: PlanAlert?) -> Bool {
        guard let trigger, trigger.resolvedWhen != nil else {
            return !self.isFiring && !self.isRecoveryByRule
        }
        return self.isExplicitRecovery || !self.isFiring && self.meetsRecoveryRule(of: trigger)
    }

    /// Compares the labels under the trigger's `identified_by`; returns `nil` if `firing` has none of them.
    func hasIdentity(of firing: Alert, for trigger: PlanAlert?) -> Bool? {
        guard let names = trigger?.identifiedBy, names.contains(where: { firing.label($0) != nil }) else {
            return nil
        }
        return names.allSatisfy { self.label($0) == firing.label($0) }
    }

    /// Whether this alert reports the end of `firing`, which matched `trigger`.
    ///
    /// An alert in Alertmanager's format has the same labels as its recovery. A webhook's recovery has another time, title
    /// and state, so only the labels that say what failed are compared.
    func isRecovery(of firing: Alert, for trigger: PlanAlert?) -> Bool {
        guard self.isRecovery(for: trigger), self.kind == firing.kind, self.name == firing.name else {
            return false
        }
        guard self.kind == .webhook, self.subject != firing.subject || !self.isExplicitRecovery else {
            return self.subject == firing.subject && self.ends(incidentStart: firing.began)
        }
        // A trigger can select webhooks that look like recoveries, and one of those does not end another.
        if trigger?.resolvedWhen == nil, let label = self.recoveryLabel, let state = self.label(label),
            firing.label(label) == state
        {
            return false
        }
        return self.hasIdentity(of: firing, for: trigger) ?? self.hasSubject(of: firing, for: trigger)
    }

    /// Infers from the trigger's labels and from common field names whether two webhooks are about the same failure.
    private func hasSubject(of firing: Alert, for trigger: PlanAlert?) -> Bool {
        let states = (trigger?.resolvedWhen ?? []).map(\.name)
        let isStable = { (label: String) in !WebhookFields.changes(label) && !states.contains(label) }
        let isSame = { (label: String) in self.label(label) == firing.label(label) }
        let common = firing.labels.map(\.name).filter { self.label($0) != nil }
        let identifiers = common.filter(WebhookFields.isIdentifier)
        let given = (trigger?.parameters ?? []).map(\.value).filter { firing.label($0) != nil }
        let stable = given.filter(isStable)
        let selected = (trigger?.labels ?? []).map(\.name).filter(isStable)
        let isCommon = { (label: String) in self.label(label) != nil && firing.label(label) != nil }
        guard (identifiers + (stable + selected).filter(isCommon)).allSatisfy(isSame) else {
            return false
        }
        if !identifiers.isEmpty || !stable.isEmpty && stable.allSatisfy(isSame) {
            return true
        }
        // Nothing names the subject, so everything that could name it must be equal.
        let others = firing.labels.map(\.name).filter(isStable)
        return (given.isEmpty ? others : given).allSatisfy(isSame)
    }
}
