// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import Outbox
import RunCore
import RunVocabulary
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
        switch kind {
        case .delivered where row.report != nil:
            let text = "channel '\(row.channel)' accepted \(row.message.id) after \(row.attempts.counted("attempt"))"
            self.log(.info, "notice_delivered", text, fields)
        // A run journals and reports the first result of its own notices.
        case .delivered, .failed: if !row.isAwaited { self.reportResult(of: row) }
        case .expired:
            let reason = row.report ?? ""
            self.log(
                .error,
                "notice_expired",
                "gave up on \(row.message.id) for channel '\(row.channel)': \(reason)",
                fields
            )
            if row.origin != .report {
                let message =
                    "A notification for channel '\(row.channel)' was given up (\(reason)). "
                    + "To list undelivered notifications: selfheal notify queue"
                let notice = MonitorNotice(severity: .critical, runbook: nil, message: message)
                self.mainMonitor.report(notice, on: "expired \(row.channel)", avoiding: [row.channel])
            }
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
        self.record([delivery], of: run)
        // The failure of a report is only recorded, so that reports cannot cause each other.
        if row.origin != .report {
            let what = run.map { "A notification of run \($0)" } ?? "A notification from the daemon"
            let runbook = ["watch", "summary"].contains(row.message.runbook) ? nil : row.message.runbook
            self.mainMonitor.report([delivery], of: what, on: run?.text ?? "daemon", runbook: runbook)
        }
    }

    /// Resolves the problems of an earlier daemon that a successful start has ended.
    func resolveAtStart() async {
        for problem in [
            DaemonProblem.listener, DaemonProblem.configuration, DaemonProblem.discovery, DaemonProblem.memory,
            DaemonProblem.missingVoters,
        ] {
            await self.resolve(problem, "The daemon has restarted.")
        }
    }
}
