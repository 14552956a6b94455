// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// Tests the messages after the daemon's own connectivity has returned.
@Suite struct ReconnectionTests {
    @Test(arguments: [false, true], [1, 2])
    func `a node is reported only if a probe after the return fails`(staysAway: Bool, upAfter: Int) {
        var watching = MonitorFixture([], nodes: 5, settings: MonitorFixture.settings { $0.upAfter = upAfter })
        watching.wait(.minutes(1))
        watching.answer(MonitorFixture.silence, from: "n1", "n2", "n3", "n4", "n5")
        watching.wait(.minutes(3))
        #expect(watching.notified.count == 1, "\(watching.notified)")
        watching.answer(["serving": .bool(true)], from: "n1", "n2", "n3", "n4", staysAway ? "n4" : "n5")
        watching.wait(.minutes(1))
        #expect(watching.notified.count == (staysAway ? 3 : 2), "\(watching.notified)")
        #expect(watching.notified.last?.contains(staysAway ? "n5 is unreachable" : "are reachable again") == true)
    }
}
