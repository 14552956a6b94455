// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import Outbox
import RunCore
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine

/// Logs, counts and reports the events of the outbox.
extension Daemon {
    func observe(_ event: OutboxDispatcher.Event) {
        switch event {
        case .unreadable(let reason): self.log(.error, "store", "cannot read the outbox: \(reason)")
        case .delivery(let event):
            self.metrics.deliveries.count(event)
            self.observe(event.kind, of: event.row)
        }
    }

    private func observe(_ kind: OutboxEvent.Kind, of row: OutboxRow) {
        let fields = [JSONMember("channel", .string(row.channel)), JSONMember("id", .string(row.message.id))]
        // A follow-up counts as delivered even if a thread had nothing to update, but then it has not failed before.
        if kind == .delivered, row.result.warning == nil, !row.message.kind.isFollowUp || row.attempts > 1 {
            self.problemReports.add(
                .clear(DaemonProblem.channel(row.channel), "Channel '\(row.channel)' delivers again.")
            )
        }
        switch kind {
        case .delivered where row.report != nil:
            let text = "channel '\(row.channel)' accepted \(row.message.id) after \(row.attempts.counted("attempt"))"
            self.log(.info, "notice_delivered", text, fields)
        case .delivered, .failed: self.reportResult(of: row)
        case .expired:
            let reason = row.report ?? ""
            self.log(
                .error,
                "notice_expired",
                "gave up on \(row.message.id) for channel '\(row.channel)': \(reason)",
                fields
            )
            let message =
                "A notification for channel '\(row.channel)' was given up (\(reason)). "
                + "To list undelivered notifications: selfheal notify queue"
            self.reportChannel(of: row, message, on: "expired", isUsable: false)
        case .grouped, .fallback: break
        }
    }

    private func reportResult(of row: OutboxRow) {
        let delivery = Delivery(channel: row.channel, failure: row.result.failure, warning: row.result.warning)
        guard row.origin != .audit else {
            if let failure = delivery.failure {
                self.log(
                    .error,
                    "audit",
                    "an audit checkpoint was not delivered to channel '\(row.channel)': \(failure)"
                )
            }
            return
        }
        let run = row.message.run == OutboxMessage.noRun ? nil : RunID(row.message.run)
        // A run journals and logs the first result of its own notices.
        if !row.isAwaited {
            self.record([delivery], of: run)
        }
        guard let problem = delivery.problem else {
            return
        }
        let isRequest = row.message.kind == .approvalRequest
        let subject = run.map { run in
            isRequest
                ? "Run \(run) of '\(row.message.runbook)' is waiting for \(row.message.answers == nil ? "approval" : "an answer") (see 'selfheal show \(run)'), but the request"
                : "A notification of run \(run) of '\(row.message.runbook)' (see 'selfheal show \(run)')"
        }
        self.reportChannel(
            of: row,
            "\(subject ?? "A notification from the daemon") did not reach all its recipients. '\(row.channel)': \(problem)",
            on: isRequest ? row.message.id : run?.text ?? "daemon",
            isUsable: delivery.failure == nil
        )
    }

    /// Raises the problem of a row's channel, which lasts until the channel delivers again.
    private func reportChannel(of row: OutboxRow, _ message: String, on topic: String, isUsable: Bool) {
        // The failure of a report is only recorded, so that reports cannot cause each other.
        guard row.origin != .report else {
            return
        }
        // A removed channel never delivers again, so nothing would end its problem.
        let isConfigured = self.engine.configuration.channels.contains { $0.name == row.channel }
        let problem = isConfigured ? DaemonProblem.channel(row.channel) : DaemonProblem.removedChannel
        self.problemReports.add(
            .raise(problem, .critical, message, avoiding: isUsable ? [] : [row.channel]),
            throttledBy: topic,
            at: self.now
        )
    }

    /// Clears the problems of those channels that are no longer configured.
    func clearRemovedChannels(among names: [String]) {
        for name in Set(names).subtracting(self.engine.configuration.channels.map(\.name)) {
            self.problemReports.add(.clear(DaemonProblem.channel(name), "Channel '\(name)' was removed."))
        }
    }
}
