// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The alerts that our own silences cover, whose recovery Alertmanager therefore does not send.
///
/// An alert has recovered if the server that listed it no longer does. A server that has restarted has forgotten all
/// alerts until their senders repeat them, so its list proves nothing.
struct SilencedAlerts {
    /// The alerts by their fingerprints.
    private var alerts: [String: JSON] = [:]
    private var serverStart = ""

    var isEmpty: Bool {
        self.alerts.isEmpty
    }

    /// Takes the alerts that fire now, and returns the recoveries in the format in which Alertmanager would send them.
    mutating func update(
        firing: [JSON],
        serverStart: String,
        silences: Set<String>,
        at now: Instant
    ) -> [JSON] {
        let listed = Dictionary(firing.map { ($0["fingerprint"]?.stringValue ?? "", $0) }) { $1 }
        let ended =
            serverStart == self.serverStart ? self.alerts.filter { listed[$0.key] == nil }.values.map { $0 } : []
        self.serverStart = serverStart
        self.alerts = listed.filter { _, alert in
            (alert["status"]?["silencedBy"]?.arrayValue ?? []).contains { silences.contains($0.stringValue ?? "") }
        }
        return ended.map { alert in
            [
                "status": "resolved", "labels": alert["labels"] ?? .null, "startsAt": alert["startsAt"] ?? .null,
                "endsAt": .string(AlertmanagerSilences.time(now.milliseconds)),
            ]
        }
    }
}
