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

/// Queues the observations of callers that must not wait, in order.
final class ProblemReports: Sendable {
    /// The time for which a topic is not reported again, and after which a problem that has not recurred is over.
    static let quietTime = Milliseconds.minutes(10)
    /// Beyond this the oldest are dropped, which happens only while the store hangs.
    private static let limit = 10_000

    private struct Occurrences {
        var last: Instant
        /// The time at which each topic was last reported.
        var topics: [String: Instant] = [:]
    }

    fileprivate let queue = AsyncStream.makeStream(of: ProblemReport.self, bufferingPolicy: .bufferingNewest(limit))
    private let occurrences = Mutex<[String: Occurrences]>([:])

    func add(_ report: ProblemReport) {
        if case .clear(let name, _) = report {
            self.occurrences.withLock { $0[name] = nil }
        }
        self.queue.continuation.yield(report)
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
    func applyProblemReports() async {
        for await report in self.problemReports.queue.stream {
            switch report {
            case .raise(let name, let severity, let message, let channels):
                if self.engine.configuration.watch.channels.contains(where: { !channels.contains($0) }) {
                    self.log(.warning, "notice", message)
                }
                await self.raise(name, severity, message, avoiding: channels)
            case .clear(let name, let message): await self.clear(name, message)
            }
        }
    }

    /// Clears the problems that a successful start has ended, and later those that have stopped recurring.
    func clearPastProblems() async {
        for problem in [DaemonProblem.listener, DaemonProblem.memory] {
            await self.clear(problem, "The daemon has restarted.")
        }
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
