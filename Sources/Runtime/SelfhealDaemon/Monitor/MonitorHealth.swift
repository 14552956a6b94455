// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunVocabulary
import Synchronization
import WatchSettings

/// A monitor's health, readable from outside its task.
final class MonitorHealth: Sendable {
    struct Reading: Hashable, Sendable {
        /// The times of the last handled event and the last probe result.
        var handled = Instant(milliseconds: 0)
        var healthChecked = Instant(milliseconds: 0)
        /// The time at which the last round of probes completed.
        var lastRound: Instant?
        var problems: [ProblemStatus] = []
        /// The work on each failing node; only the monitor across clusters sets it.
        var attempts: [NodeName: String] = [:]
        var waitingAlerts = 0
        var crowdedRunbooks: [String] = []
        /// The reason that our own connectivity is suspect, or `nil`.
        var connectivityProblem: String?
        /// The alerts that were received but have not reached the monitor yet.
        var arriving = 0
        /// The time up to which cron occurrences were handled, and the number that are still being stored.
        var timesHandled = Instant(milliseconds: 0)
        var timesArriving = 0
        /// The number of batches of occurrences that have been stored or given up.
        var timesAccepted = 0
        /// The condition state to persist across a restart.
        var conditions: [String: ConditionSnapshot] = [:]
        /// The latest decisions for each runbook.
        var decisions: [String: [Decision]] = [:]
        /// The firings under `autonomy: observe` that the next checkpoint stores.
        var observedFirings: [Decision] = []
        var isFrozen = false
        var hasProbedAllNodes = false
        /// Whether all nodes have been probed since startup.
        ///
        /// Nodes that are added later cause no further waiting.
        var hasProbedAllSinceStart = false
    }

    /// The timeout for the first probes, which is far longer than they take when expedited.
    private static let firstProbesTimeout = Duration.seconds(60)

    private let reading = Mutex(Reading())
    private let firstProbes = Latch()

    var now: Reading {
        self.reading.withLock { $0 }
    }

    func update(_ body: (inout Reading) -> Void) {
        let haveFirstProbesEnded = self.reading.withLock { reading in
            let hasProbedAllSinceStart = reading.hasProbedAllSinceStart
            body(&reading)
            return reading.hasProbedAllSinceStart && !hasProbedAllSinceStart
        }
        if haveFirstProbesEnded {
            self.firstProbes.open()
        }
    }

    /// Ends the wait for the first probes after a timeout.
    func timeOutFirstProbes() async {
        try? await Task.sleep(for: Self.firstProbesTimeout, clock: .continuous)
        self.firstProbes.open()
    }

    /// Returns the reason that our own connectivity is suspect, or `nil`.
    ///
    /// Right after startup it waits for the first probes.
    func connectivityProblem() async -> String? {
        await self.firstProbes.wait()
        return self.reading.withLock { reading in
            reading.hasProbedAllSinceStart
                ? reading.connectivityProblem : "some nodes have not been probed since the daemon started"
        }
    }

    /// Reserves queue capacity for one alert for each of these runbooks, and returns whether there was enough.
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

extension MonitorHealth.Reading {
    /// The monitor gets an event every second, so this much inactivity means that it is stuck.
    private static let timeLimit = Milliseconds.seconds(10)

    /// Returns the reason that the daemon is unhealthy, or `nil`.
    func healthProblem(at moment: Instant, nodes: Int, staleAfter: Milliseconds) -> String? {
        let idle = moment.elapsed(since: self.handled)
        guard idle < Self.timeLimit else {
            return "the daemon has made no progress for \(idle.rounded)"
        }
        let unseen = moment.elapsed(since: self.healthChecked)
        guard nodes == 0 || unseen < staleAfter + Self.timeLimit else {
            return "no probe has completed for \(unseen.rounded)"
        }
        return nil
    }
}
