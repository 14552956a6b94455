// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import SelfhealEngine

@Suite struct SilencedAlertsTests {
    private static func alert(_ name: String, silencedBy silence: String) -> JSON {
        [
            "fingerprint": .string(name), "labels": ["alertname": .string(name)],
            "status": ["silencedBy": [.string(silence)]],
        ]
    }

    @Test(arguments: [("first", ["Ours"]), ("second", [])])
    func `only an alert under our silence recovers by its absence, and not after a restart`(
        start: String,
        ended: [String]
    ) {
        var alerts = SilencedAlerts()
        let now = Instant(milliseconds: 0)
        let firing = [Self.alert("Ours", silencedBy: "own"), Self.alert("Theirs", silencedBy: "other")]
        #expect(alerts.update(firing: firing, serverStart: "first", silences: ["own"], at: now).isEmpty)
        let recoveries = alerts.update(firing: [], serverStart: start, silences: [], at: now)
        #expect(recoveries.map { $0["labels"]?["alertname"]?.stringValue } == ended && alerts.isEmpty)
    }
}
