// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// An alert, webhook delivery or cron occurrence that can trigger a run.
package struct Alert: Hashable, Sendable {
    package let kind: PlanAlert.Kind
    package let name: String
    /// The labels, sorted by their unique names.
    package let labels: [PlanAlert.Pair]
    /// Whether it is a recovery for no trigger.
    package internal(set) var isFiring: Bool
    /// The label whose value marks a webhook as a recovery, such as `state` for `state: ok`.
    ///
    /// It is `nil` for `status: resolved`, which cannot mean anything else.
    package internal(set) var recoveryLabel: String?
    /// Whether only the `resolved_when` of some trigger makes this webhook a recovery.
    var isRecoveryByRule = false
    /// The start time reported by the sender.
    ///
    /// The same alert with a new start time is a new incident.
    package let began: String
    /// The end time reported by the sender.
    var ended = ""
    /// The time from its arrival to its `endsAt`, if the sender of a firing alert sets one.
    package var validFor: Milliseconds?
    /// The deduplication key.
    ///
    /// It depends only on the name and labels, not on the sender.
    package let subject: String

    package init(kind: PlanAlert.Kind, name: String, labels: [String: String], isFiring: Bool, began: String) {
        self.kind = kind
        self.name = name
        self.labels = labels.map { PlanAlert.Pair(name: $0.key, value: $0.value) }.sorted { $0.name < $1.name }
        self.isFiring = isFiring
        self.began = began
        let pairs = JSON.array(self.labels.flatMap { [.string($0.name), .string($0.value)] })
        let digest = ContentDigest(ofCanonical: .array([.string(kind.rawValue), .string(name), pairs]))
        self.subject = (kind == .cron ? Self.cronPrefix : "") + String(digest.hexadecimal.prefix(32))
    }

    /// Returns the same alert as firing or resolved.
    package func marked(isFiring: Bool) -> Alert {
        var alert = self
        (alert.isFiring, alert.recoveryLabel, alert.isRecoveryByRule) = (isFiring, nil, false)
        return alert
    }

    /// Whether this resolution applies to the incident that started at `began`.
    ///
    /// A late resolution does not end the next incident.
    package func ends(incidentStart began: String) -> Bool {
        guard self.kind == .alert, let other = CELTimestamp(parsing: began),
            let end = [self.began, self.ended].compactMap(CELTimestamp.init(parsing:)).max()
        else {
            return true
        }
        return other <= end
    }

    /// The subject prefix of cron occurrences.
    ///
    /// It is not a hexadecimal digit, so no other subject starts with it.
    package static let cronPrefix = "t"
    /// The start of the ``text`` of a cron occurrence, and therefore of the stored cause of its run.
    package static let cronTextPrefix = "'cron: "

    /// Returns the subject of the run that `trigger` starts for this alert, derived from the parameter values.
    ///
    /// Returns `nil` if the trigger passes no parameters, because the run then concerns the whole runbook. Labels that
    /// the runbook does not read affect neither its behaviour nor its rate limits.
    package func concern(for trigger: PlanAlert, of plan: Plan, nodes: NodeParameters) -> String? {
        guard self.kind != .cron, !trigger.parameters.isEmpty else {
            return nil
        }
        let values = trigger.parameters.map { pair in
            let parameter = plan.parameters.first { $0.name == pair.name }
            guard let label = self.label(pair.value) else {
                return (pair.name, parameter?.defaultValue?.text)
            }
            let text = nodes.value(of: pair.name, for: label)
            return (pair.name, parameter.flatMap { ParameterText.fact(text, of: $0.kind) }?.text ?? text)
        }
        return Self.concern(values)
    }

    fileprivate static func concern(_ values: [(name: String, text: String?)]) -> String {
        let words = values.sorted { $0.name < $1.name }.flatMap {
            [JSON.string($0.name), $0.text.map(JSON.string) ?? .null]
        }
        return String(ContentDigest(ofCanonical: .array(words)).hexadecimal.prefix(32))
    }

    package func label(_ name: String) -> String? {
        self.labels.first { $0.name == name }?.value ?? self.structuredLabel(name)
    }

    /// Follows the name of a webhook's field that is no single value, which distinguishes a list from a string with JSON.
    static let structuredSuffix = "[]"

    /// Returns a webhook's field that is no single value: a JSON array of strings, or a text that no parameter accepts.
    func structuredLabel(_ name: String) -> String? {
        self.kind == .webhook ? self.labels.first { $0.name == name + Self.structuredSuffix }?.value : nil
    }

    package func fits(_ trigger: PlanAlert) -> Bool {
        self.kind == trigger.kind && self.name == trigger.name
            && trigger.labels.allSatisfy { self.label($0.name) == $0.value } && !self.meetsRecoveryRule(of: trigger)
            // Two schedules may differ only in their parameters.
            && (self.kind != .cron || self.labels.count == trigger.labels.count)
    }

    /// The prefix of a delivery identifier that the sender chose.
    package static let keyPrefix = "key:"

    /// The deduplication scope of a webhook delivery with a sender-chosen identifier.
    ///
    /// A repeated identifier is a duplicate regardless of the content.
    package var delivery: String? {
        self.kind == .webhook && self.began.hasPrefix(Self.keyPrefix) ? self.name : nil
    }

    /// A human-readable form, such as `alert KafkaBrokerDown (instance=kafka1:9092)`.
    package var text: String {
        if self.kind == .cron {
            // The remainder only distinguishes the repeated hour at the end of daylight saving time.
            let time = self.began.split(separator: " ").prefix(2).joined(separator: " ")
            return
                "\(Self.cronTextPrefix)\(self.name)' (\(self.label(PlanAlert.timezoneLabel) ?? "UTC")), due at \(time),"
        }
        let shown = self.labels.filter { $0.name != "alertname" }.prefix(Self.labelsShown)
        let list = shown.map { "\($0.name)=\($0.value.prefix(Self.valueShown))" }.joined(separator: ", ")
        return ("\(self.kind.rawValue) \(self.name)" + (list.isEmpty ? "" : " (\(list))")).printable
    }

    private static let labelsShown = 4
    private static let valueShown = 60
}

/// A persisted alert that has not been handled yet.
package struct AcceptedAlert: Hashable, Sendable {
    /// The number of an alert that waits again after its run was blocked; the store has already answered it.
    static let unstored: Int64 = -1

    /// The alert's sequence number in the store.
    package var number: Int64
    /// The runbook that it triggers.
    ///
    /// An alert that matches two runbooks is accepted once for each.
    package var runbook: String
    package var alert: Alert
    package var at: Instant
    /// The last time that the sender repeated it.
    package var lastSeen: Instant

    package init(number: Int64, runbook: String, alert: Alert, at: Instant) {
        self.lastSeen = at
        self.number = number
        self.runbook = runbook
        self.alert = alert
        self.at = at
    }
}

extension Plan {
    /// Returns the subject of a condition-triggered run with these parameters, or `nil` if a condition passes no
    /// parameters and none has `for_each`.
    package func concern(ofConditionWith parameter: (_ name: String) -> String?) -> String? {
        let isForEachNode = self.triggers.contains { $0.forEach != nil }
        guard isForEachNode || !self.triggers.isEmpty && self.triggers.allSatisfy({ $0.parameters != nil }) else {
            return nil
        }
        let names = Set(self.triggers.flatMap { $0.parameters ?? [] }.map(\.name))
        return Alert.concern(names.map { ($0, parameter($0)) })
    }
}
