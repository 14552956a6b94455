// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import ProblemTracking
import RunCore
import RunVocabulary
import SelfhealEngine
import SystemIO

/// A part of the daemon that logs and notifies: the process, or one cluster's monitor.
protocol Reporter: Sendable {
    var engine: Engine { get }
    var logger: Logger { get }
    var metrics: DaemonMetrics { get }
    /// The cluster to name in log entries and notifications, if any.
    var label: String? { get }
    /// Whether a node or a symptom of that cluster has an open problem.
    var hasOutage: Bool { get }
}

extension Reporter {
    var now: Instant {
        self.engine.clock.now
    }

    /// Returns a message with the cluster in front, if there are several.
    func labelled(_ message: String) -> String {
        self.label.map { "[\($0)] \(message)" } ?? message
    }

    func about(_ run: String) -> [JSONMember] {
        [JSONMember("run", .string(run))]
    }

    func log(_ level: Logger.Level, _ event: String, _ message: String, _ subject: [JSONMember] = []) {
        let cluster = self.label.map { [JSONMember("cluster", .string($0))] } ?? []
        self.logger.log(level, event: event, self.labelled(message), fields: subject + cluster)
    }

    func log(_ notice: IncidentNotice) {
        self.log(
            .warning,
            "notice",
            notice.message.replacing("\n", with: " "),
            notice.runbook.map { [JSONMember("runbook", .string($0))] } ?? []
        )
    }

    /// Logs and counts a notice that was queued together with its cause.
    func logQueued(_ notice: IncidentNotice) {
        self.log(notice)
        self.metrics.notified()
    }

    /// Logs and counts the deliveries that had a problem.
    func record(_ deliveries: [Delivery], of run: RunID? = nil) {
        for delivery in deliveries {
            guard let problem = delivery.problem else {
                continue
            }
            self.metrics.deliveryFailed(on: delivery.channel)
            self.log(
                .error,
                "notice_failed",
                "channel '\(delivery.channel)' "
                    + "\(delivery.failure == nil ? "missed a recipient" : "could not be notified"): \(problem)",
                [JSONMember("channel", .string(delivery.channel))] + (run.map { self.about($0.text) } ?? [])
            )
        }
    }
}
