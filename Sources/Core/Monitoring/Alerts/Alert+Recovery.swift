// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

extension Alert {
    /// Whether this alert reports the end of `firing`, which matched `trigger`.
    ///
    /// An alert in Alertmanager's format has the same labels as its recovery. A webhook's recovery has another time, title
    /// and state, so only the labels that say what failed are compared.
    func isRecovery(of firing: Alert, for trigger: PlanAlert?) -> Bool {
        guard !self.isFiring, self.kind == firing.kind, self.name == firing.name else {
            return false
        }
        guard self.kind == .webhook, self.subject != firing.subject || self.recoveryLabel != nil else {
            return self.subject == firing.subject && self.ends(incidentStart: firing.began)
        }
        // A trigger can select webhooks that look like recoveries, and one of those does not end another.
        if let label = self.recoveryLabel, firing.label(label) == self.label(label) {
            return false
        }
        let isSame = { (label: String) in self.label(label) == firing.label(label) }
        let common = firing.labels.map(\.name).filter { self.label($0) != nil }
        let identifiers = common.filter(WebhookFields.isIdentifier)
        let given = (trigger?.parameters ?? []).map(\.value).filter { firing.label($0) != nil }
        let stable = given.filter { !WebhookFields.changes($0) }
        let selected = (trigger?.labels ?? []).map(\.name).filter { !WebhookFields.changes($0) }
        guard (identifiers + (stable + selected).filter(common.contains)).allSatisfy(isSame) else {
            return false
        }
        if !identifiers.isEmpty || !stable.isEmpty && stable.allSatisfy(isSame) {
            return true
        }
        // Nothing names the subject, so everything that could name it must be equal.
        let others = firing.labels.map(\.name).filter { !WebhookFields.changes($0) }
        return (given.isEmpty ? others : given).allSatisfy(isSame)
    }
}
