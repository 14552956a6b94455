// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// Something that somebody else saw, and sent to us.
package struct Alert: Hashable, Sendable {
    package let kind: PlanAlert.Kind
    package let name: String
    /// In the order of their names, which are distinct.
    package let labels: [PlanAlert.Pair]
    package let isFiring: Bool
    /// When it began, as its sender says; the same alert that begins anew is another incident.
    package let began: String
    /// When it was over, as its sender says.
    var ended = ""
    /// The time from its arrival to its `endsAt`, if the sender of a firing alert sets one.
    package var validFor: Milliseconds?
    /// What it is about: the same name and labels give the same text, whoever sends them.
    package let subject: String

    package init(kind: PlanAlert.Kind, name: String, labels: [String: String], isFiring: Bool, began: String) {
        self.kind = kind
        self.name = name
        self.labels = labels.map { PlanAlert.Pair(name: $0.key, value: $0.value) }.sorted { $0.name < $1.name }
        self.isFiring = isFiring
        self.began = began
        let pairs = JSON.array(self.labels.flatMap { [.string($0.name), .string($0.value)] })
        let digest = ContentDigest(ofCanonical: .array([.string(kind.rawValue), .string(name), pairs]))
        self.subject = (kind == .cron ? Self.cronMark : "") + String(digest.hexadecimal.prefix(32))
    }

    /// Whether this word that something is over is about what began then: one that comes late says nothing of the next incident.
    package func ends(whatBegan began: String) -> Bool {
        guard self.kind == .alert, let other = CELTimestamp(parsing: began),
            let end = [self.began, self.ended].compactMap(CELTimestamp.init(parsing:)).max()
        else {
            return true
        }
        return other <= end
    }

    /// Begins the subject of a time, and of nothing else: it is no hexadecimal digit.
    package static let cronMark = "t"

    /// What a run is about that a trigger starts for it: the values that the runbook gets.
    ///
    /// Nothing when it gets none, since that is all of the runbook. Labels that the runbook does not read make no difference to what it does, and so none to how often it may.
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
        self.labels.first { $0.name == name }?.value
    }

    package func fits(_ trigger: PlanAlert) -> Bool {
        self.kind == trigger.kind && self.name == trigger.name
            && trigger.labels.allSatisfy { self.label($0.name) == $0.value }
    }

    /// Begins the identifier of a delivery that its sender named.
    package static let keyMark = "key:"

    /// The delivery, where its sender named it: the same one again is the same, whatever else is in it.
    package var delivery: String? {
        self.kind == .webhook && self.began.hasPrefix(Self.keyMark) ? self.name : nil
    }

    /// For people: `alert KafkaBrokerDown (instance=kafka1:9092)`.
    package var text: String {
        if self.kind == .cron {
            // The rest tells apart two hours that clocks show alike.
            let time = self.began.split(separator: " ").prefix(2).joined(separator: " ")
            return "'cron: \(self.name)' (\(self.label(PlanAlert.timezoneLabel) ?? "UTC")), due at \(time),"
        }
        let shown = self.labels.filter { $0.name != "alertname" }.prefix(Self.labelsShown)
        let list = shown.map { "\($0.name)=\($0.value.prefix(Self.valueShown))" }.joined(separator: ", ")
        return ("\(self.kind.rawValue) \(self.name)" + (list.isEmpty ? "" : " (\(list))")).printable
    }

    private static let labelsShown = 4
    private static let valueShown = 60
}

/// An alert that is in the store and was not acted upon.
package struct AcceptedAlert: Hashable, Sendable {
    /// Its place in the store.
    package var number: Int64
    /// The runbook that it asks for; an alert that fits two of them is accepted for each.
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
    /// What a run with these parameters is about that a condition starts, as for an alert; nothing unless every condition gives some.
    package func concern(ofConditionWith parameter: (_ name: String) -> String?) -> String? {
        guard !self.triggers.isEmpty, self.triggers.allSatisfy({ $0.parameters != nil }) else {
            return nil
        }
        let names = Set(self.triggers.flatMap { $0.parameters ?? [] }.map(\.name))
        return Alert.concern(names.map { ($0, parameter($0)) })
    }
}
