// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunVocabulary
import Synchronization

/// How the watch is, for those who ask from outside its task.
final class DaemonHealth: Sendable {
    struct Reading: Hashable, Sendable {
        /// When the watch last handled something, and when a look was last answered.
        var handled = Instant(milliseconds: 0)
        var looked = Instant(milliseconds: 0)
        /// When the last round of looks was completed.
        var lastRound: Instant?
        var waitingAlerts = 0
        var crowdedRunbooks: [String] = []
        /// Why our own connection is suspect, if it is.
        var blindness: String?
        /// Alerts that are on their way from the door to the watch.
        var arriving = 0
        /// Until when every time that came was handled, and how many are on their way to the store.
        var timesHandled = Instant(milliseconds: 0)
        var timesArriving = 0
        /// Why nobody new can connect, if nobody can.
        var deafness: String?
        /// Why the watch is about to end, if it is.
        var failure: String?
        /// What is known of conditions, with which the next watch goes on.
        var conditions: [String: ConditionSnapshot] = [:]
        /// What was decided last on each runbook.
        var decisions: [String: [Decision]] = [:]
        var isFrozen = false
        var hasSeenAll = false
        /// Whether that has been so since the daemon began: nodes that are added later make nobody wait.
        var hadSeenAll = false
    }

    /// Far longer than the first looks take when they are hurried.
    private static let firstLooksPatience = Duration.seconds(60)

    private let reading = Mutex(Reading())
    private let firstLooks = Latch()

    var now: Reading {
        self.reading.withLock { $0 }
    }

    func update(_ body: (inout Reading) -> Void) {
        let haveFirstLooksEnded = self.reading.withLock { reading in
            let hadSeenAll = reading.hadSeenAll
            body(&reading)
            return reading.hadSeenAll && !hadSeenAll
        }
        if haveFirstLooksEnded {
            self.firstLooks.open()
        }
    }

    /// Sees to it that nobody waits for the first looks for ever.
    func boundFirstLooks() async {
        try? await Task.sleep(for: Self.firstLooksPatience, clock: .continuous)
        self.firstLooks.open()
    }

    /// Why our own connection is suspect, if it is; right after a start that takes the first looks to know.
    func blindness() async -> String? {
        await self.firstLooks.wait()
        return self.reading.withLock { reading in
            reading.hadSeenAll ? reading.blindness : "some nodes have not been probed since the daemon started"
        }
    }

    /// Makes room for an alert for each of these runbooks, if there is room.
    func admit(_ runbooks: [String]) -> Bool {
        self.reading.withLock { reading in
            let isCrowded = runbooks.contains(where: reading.crowdedRunbooks.contains)
            let limit = MonitorSettings.alertLimit + (isCrowded ? 0 : MonitorSettings.alertReserve)
            guard runbooks.isEmpty || reading.waitingAlerts + reading.arriving + runbooks.count <= limit else {
                return false
            }
            reading.arriving += runbooks.count
            return true
        }
    }
}

extension DaemonHealth.Reading {
    /// The watch is asked to do something every second, so to have done nothing for so long is to be stuck.
    private static let patience = Milliseconds.seconds(10)

    /// Why the watch is not well, if it is not.
    func trouble(at moment: Instant, nodes: Int, staleAfter: Milliseconds) -> String? {
        if let failure = self.failure {
            return failure
        }
        let idle = moment.elapsed(since: self.handled)
        guard idle < Self.patience else {
            return "the daemon has made no progress for \(idle.rounded)"
        }
        let unseen = moment.elapsed(since: self.looked)
        guard nodes == 0 || unseen < staleAfter + Self.patience else {
            return "no probe has completed for \(unseen.rounded)"
        }
        return nil
    }
}
