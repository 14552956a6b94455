// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import Outbox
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
    /// The ``Inventory/home`` of the cluster whose channels get its notifications.
    var clusterKey: String? { get }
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

    func log(_ notice: MonitorNotice) {
        self.log(.warning, "notice", notice.message, notice.runbook.map { [JSONMember("runbook", .string($0))] } ?? [])
    }

    func notify(_ notice: MonitorNotice) async {
        self.log(notice)
        await self.deliver(notice)
    }

    /// Logs and counts a notice that was queued together with its cause.
    func logQueued(_ notice: MonitorNotice) {
        self.log(notice)
        self.metrics.notified()
    }

    /// Queues a notice that has already been logged.
    func deliver(_ notice: MonitorNotice) async {
        self.metrics.notified()
        await self.queue(notice, as: .daemon)
    }

    func queue(_ notice: MonitorNotice, as origin: OutboxRow.Origin) async {
        var notice = notice
        notice.message = self.labelled(notice.message)
        notice.incident = notice.incident.map(self.incident)
        await self.engine.announce(notice, as: origin, cluster: self.clusterKey)
    }

    /// Queues the follow-up that a problem of the daemon is over.
    func resolve(_ problem: String, _ text: String) async {
        await self.engine.resolve(problem: self.incident(problem), self.labelled(text), cluster: self.clusterKey)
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

    /// Returns the incident of a problem, which each monitor has on its own.
    func incident(_ problem: String) -> String {
        problem == MonitorNotice.connectivity ? self.label.map { "\(problem)-\($0)" } ?? problem : problem
    }
}
