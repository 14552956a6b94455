// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Logging
import Monitoring
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// An observation of one of the daemon's own problems.
enum ProblemReport: Hashable, Sendable {
    case raise(String, Severity, String, avoiding: [String] = [])
    case clear(String, String)
}

/// Passes observations to the monitor of the default cluster, which tracks the daemon's own problems.
///
/// They are idempotent and cheap, so callers report a state whenever they observe it.
final class ProblemReports: Sendable {
    /// The time for which a topic is not reported again, and after which a problem that has not recurred is over.
    static let quietTime = Milliseconds.minutes(10)

    private struct Occurrences {
        var last: Instant
        /// The time at which each topic was last reported.
        var topics: [String: Instant] = [:]
    }

    private let monitor: ClusterMonitor
    private let occurrences = Mutex<[String: Occurrences]>([:])
    /// The problems that are known to be closed, so that the monitor is not told again.
    private let cleared = Mutex<Set<String>>([])

    init(to monitor: ClusterMonitor) {
        self.monitor = monitor
    }

    func add(_ report: ProblemReport) {
        let (inbox, now) = (self.monitor.inbox, self.monitor.now)
        self.cleared.withLock { cleared in
            switch report {
            case .raise(let name, let severity, let message, let channels):
                cleared.remove(name)
                inbox.yield(.event(.raised(name, severity, message: message, avoiding: channels, at: now)))
            case .clear(let name, let message):
                self.occurrences.withLock { $0[name] = nil }
                if cleared.insert(name).inserted {
                    inbox.yield(.event(.cleared(name, message: message, at: now)))
                }
            }
        }
    }

    /// Adds a problem whose message varies, at most once per ``quietTime`` for each topic.
    func add(_ report: ProblemReport, throttledBy topic: String, at moment: Instant) {
        guard case .raise(let name, _, _, _) = report else {
            return self.add(report)
        }
        let isDue = self.occurrences.withLock { all in
            var topics = (all[name]?.topics ?? [:]).filter { moment < $0.value + Self.quietTime }
            defer { all[name] = Occurrences(last: moment, topics: topics) }
            guard topics[topic] == nil else {
                return false
            }
            topics[topic] = moment
            return true
        }
        if isDue {
            self.add(report)
        }
    }

    /// Returns whether a throttled problem has not occurred for ``quietTime``, of which nothing is known before `start`.
    func isQuiet(_ name: String, since start: Instant, at moment: Instant) -> Bool {
        moment >= (self.occurrences.withLock { $0[name]?.last } ?? start) + Self.quietTime
    }
}

extension Daemon {
    /// Opens a problem and notifies `watch.channels`, again only if the severity or the message changes.
    func raise(_ name: String, _ severity: Severity, _ message: String) {
        self.problemReports.add(.raise(name, severity, message))
    }

    /// Closes a problem and resolves its page, even if an earlier daemon opened it.
    func clear(_ name: String, _ message: String) {
        self.problemReports.add(.clear(name, message))
    }

    /// Clears the problems that a successful start has ended, and later those that have stopped recurring.
    func clearPastProblems() async {
        self.clear(DaemonProblem.memory, "The daemon has restarted.")
        self.clearRemovedChannels(among: (try? await self.engine.channelHealth().map(\.name)) ?? [])
        let start = self.now
        let recurring = [
            DaemonProblem.refusedAlerts, DaemonProblem.truncatedAlerts, DaemonProblem.alertsWithoutCluster,
            DaemonProblem.removedChannel,
        ]
        while (try? await Task.sleep(for: .seconds(10), clock: .continuous)) != nil {
            for problem in recurring where self.problemReports.isQuiet(problem, since: start, at: self.now) {
                self.problemReports.add(.clear(problem, "It has not happened again for \(ProblemReports.quietTime)."))
            }
        }
    }
}
