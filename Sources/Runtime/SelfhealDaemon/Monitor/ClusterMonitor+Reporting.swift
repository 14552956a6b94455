// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import Outbox
import RunCore
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// Reports failures that would otherwise reach only the log.
extension ClusterMonitor {
    /// Queues a notice for `watch.channels`, at most once per ``NoticeThrottle/pause`` for each topic.
    func report(_ notice: MonitorNotice, on topic: String, avoiding channels: [String] = []) {
        if self.throttle.allows(topic, at: self.now) {
            self.inbox.yield(.report(notice, avoiding: channels))
        }
    }

    /// Reports the failed deliveries of a notice on the channels that still work.
    ///
    /// `what` describes the notice at the start of a sentence.
    func report(_ deliveries: [Delivery], of what: String, on topic: String, runbook: String?) {
        let problems = deliveries.compactMap { delivery in delivery.problem.map { "'\(delivery.channel)': \($0)" } }
        guard !problems.isEmpty else {
            return
        }
        let message = "\(what) did not reach all its recipients. \(problems.joined(separator: "; "))"
        self.report(
            MonitorNotice(severity: .critical, runbook: runbook, message: message),
            on: "\(topic) \(deliveries.filter { $0.problem != nil }.map(\.channel))",
            avoiding: deliveries.filter { $0.failure != nil }.map(\.channel)
        )
    }

    /// Records and reports the result of a run's notice or approval request.
    func delivered(_ notice: NoticeID, _ deliveries: [Delivery], in run: RunID, of runbook: String) {
        self.record(deliveries, of: run)
        let what =
            notice.isApprovalRequest
            ? "Run \(run) of '\(runbook)' is waiting for approval (see 'selfheal show \(run)'), but the request"
            : "A notification of run \(run) of '\(runbook)' (see 'selfheal show \(run)')"
        self.report(deliveries, of: what, on: notice.isApprovalRequest ? notice.text : run.text, runbook: runbook)
    }

    /// Queues a report for the daemon's channels, except for those that have just failed.
    func send(_ notice: MonitorNotice, avoiding failed: [String]) async {
        guard self.engine.configuration.watch.channels.contains(where: { !failed.contains($0) }) else {
            return
        }
        self.logQueued(notice)
        await self.engine.announce(notice, as: .report, cluster: self.scope.home, avoiding: failed)
    }
}

/// Limits reports of a lasting problem to one per pause.
final class NoticeThrottle: Sendable {
    static let pause = Milliseconds.minutes(10)

    private let sent = Mutex<[String: Instant]>([:])

    func allows(_ topic: String, at moment: Instant) -> Bool {
        self.sent.withLock { sent in
            sent = sent.filter { moment < $0.value + Self.pause }
            guard sent[topic] == nil else {
                return false
            }
            sent[topic] = moment
            return true
        }
    }
}
