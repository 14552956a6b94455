// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The meaning of the fields in the webhooks of common monitoring systems.
///
/// Most senders let their users name the fields, so names are compared without case, `_` and `-`.
enum WebhookFields {
    /// The nested fields that have a state or an identifier: of Uptime Kuma, EventBridge, SNS, Google Cloud and Azure.
    static let nestedPaths = [
        "heartbeat.status", "monitor.id", "detail.state.value", "detail.alarmName", "Message.NewStateValue",
        "Message.AlarmName", "incident.state", "incident.incident_id", "data.essentials.monitorCondition",
        "data.essentials.alertId",
    ]

    private static let recoveryWords: Set<String> = [
        "resolved", "resolve", "recovered", "recovery", "ok", "up", "closed", "cleared", "clear", "normal", "healthy",
    ]
    private static let failureWords: Set<String> = [
        "firing", "triggered", "retriggered", "trigger", "problem", "alerting", "alarm", "critical", "warning", "warn",
        "error", "down", "unreachable", "open", "fired", "nodata",
    ]

    /// The fields that hold a state, each with the values that mean a recovery only in that field.
    ///
    /// The first field with a known value decides. For example, Nagios reports a failed service with the host state `UP`.
    private static let stateFields: [(name: String, recovered: Set<String>)] = [
        ("alerttransition", []), ("transition", []), ("notificationtype", []), ("eventvalue", ["0"]),
        ("eventstatus", []), ("triggerstatus", []), ("newstatevalue", []), ("message.newstatevalue", []),
        ("detail.state.value", []), ("heartbeat.status", ["1"]), ("incident.state", []),
        ("data.essentials.monitorcondition", []), ("status", []), ("state", []), ("currentstate", []),
        ("alertstate", []), ("alertstatus", []), ("alerttype", ["success"]), ("alerttypefriendlyname", []),
        ("eventaction", []), ("messagetype", []), ("type", []), ("servicestate", []), ("hoststate", []),
    ]

    /// Datadog's default payload has its state only in the title.
    private static let titleFields: Set<String> = ["title", "eventtitle", "alerttitle", "subject"]
    private static let recoveryTitles = ["[recovered", "[resolved", "[ok]", "resolved:", "resolved in ", "ok:"]

    /// The fields that name a check or the thing that it checks.
    private static let identifiers: Set<String> = [
        "alertid", "monitorid", "monitor.id", "triggerid", "ruleid", "checkid", "alarmname", "detail.alarmname",
        "message.alarmname", "incident.incidentid", "data.essentials.alertid", "fingerprint", "groupkey", "dedupkey",
        "alertname", "check", "service", "servicename", "servicedesc", "servicedescription", "host", "hostname",
        "instance", "node", "scope", "alertscope",
    ]

    /// The endings of the names of fields that describe a moment, and so differ between a problem and its recovery.
    private static let changingSuffixes = [
        "title", "subject", "message", "msg", "body", "text", "description", "summary", "output", "reason", "date",
        "time", "timestamp", "posix", "updated", "duration", "value", "link", "severity", "priority", "status", "state",
    ]

    private static func normalized(_ text: String) -> String {
        text.lowercased().filter { $0 != "_" && $0 != "-" && $0 != " " }
    }

    /// Returns the label that marks a message as a recovery, or `nil` if the message reports a problem.
    static func recoveryLabel(among labels: [String: String]) -> String? {
        let fields = labels.sorted { $0.key < $1.key }.map { (label: $0.key, name: Self.normalized($0.key)) }
        for (name, recovered) in Self.stateFields {
            for field in fields where field.name == name {
                let value = Self.normalized(labels[field.label] ?? "")
                if Self.recoveryWords.contains(value) || recovered.contains(value) {
                    return field.label
                }
                // A service in any other state is not well, whatever its host's state.
                if Self.failureWords.contains(value) || name == "servicestate" && !value.isEmpty {
                    return nil
                }
            }
        }
        return fields.first { field in
            Self.titleFields.contains(field.name)
                && Self.recoveryTitles.contains(where: Self.withoutPriority(labels[field.label] ?? "").hasPrefix)
        }?.label
    }

    /// Removes a prefix such as Datadog's `[P1] `, and the case.
    private static func withoutPriority(_ title: String) -> String {
        let title = title.prefix(32).lowercased()
        return title.hasPrefix("[p") && title.dropFirst(3).hasPrefix("] ") ? String(title.dropFirst(5)) : title
    }

    static func isIdentifier(_ label: String) -> Bool {
        Self.identifiers.contains(Self.normalized(label))
    }

    /// Whether a label is expected to differ between a problem and its recovery.
    static func changes(_ label: String) -> Bool {
        let name = Self.normalized(label)
        return !Self.identifiers.contains(name)
            && (Self.changingSuffixes.contains(where: name.hasSuffix) || Self.stateFields.contains { $0.name == name })
    }

    /// Whether a field can hold a state, a title or an identifier.
    static func isKnown(_ label: String) -> Bool {
        Self.knownNames.contains(Self.normalized(label))
    }

    private static let knownNames = identifiers.union(titleFields).union(stateFields.map(\.name))
}
