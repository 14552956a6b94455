// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunVocabulary

@testable import Notifications

/// The first result of a delivery, as a `notify` step gets it.
struct DeliveryReport: Hashable, Sendable {
    enum Outcome: Hashable, Sendable {
        case delivered
        case failed(String)
    }

    var outcome: Outcome
    var attempts: Int
    var remark: String?
    var mayHaveArrived: Bool

    var isDelivered: Bool { self.outcome == .delivered }
}

extension ChannelDirectory {
    /// Delivers a notice under the outbox's scheduler, whose pauses take no time.
    func deliver(_ notice: OutboxMessage, to channel: String, timeout: Duration) async -> DeliveryReport {
        var now = notice.at
        let message = OutboxMessage(id: "id", incident: "", runbook: "", title: "", severity: .info, text: "", at: now)
        var row = OutboxRow(message, to: channel, origin: .run, recipients: notice.recipients)
        var scheduler = OutboxScheduler(policies: self.policy(of: channel).map { [channel: $0] } ?? [:])
        var (notice, state) = (notice, String?.none)
        scheduler.add([row], at: now)
        while true {
            let decisions = scheduler.advance(to: now)
            row = decisions.changes.updated.last ?? row
            guard !row.hasResult, !Task.isCancelled else {
                break
            }
            guard let next = decisions.sends.first else {
                now = decisions.wakeAt ?? now
                continue
            }
            notice.recipients = next.remainingRecipients.isEmpty ? next.recipients : next.remainingRecipients
            let attempt = await self.attempt(notice, on: channel, state: state, timeout: timeout)
            state = attempt.state ?? state
            scheduler.finish(next, attempt, at: now)
        }
        let failure = row.hasResult ? row.result.failure : "cancelled"
        return DeliveryReport(
            outcome: failure.map { .failed($0) } ?? .delivered,
            attempts: row.attempts,
            remark: row.result.warning,
            mayHaveArrived: row.mayHaveArrived && failure != nil
        )
    }
}
