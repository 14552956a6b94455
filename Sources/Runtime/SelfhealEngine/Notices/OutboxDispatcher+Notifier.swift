// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
package import RunCore
import RunExecutor
package import RunPlan
package import RunVocabulary

/// Gives a run the first results of a notice, whose rows were stored with the run's journal.
extension OutboxDispatcher: Notifier {
    /// The part of ``RunCore/Notice/maxDeliveryTime`` that is left for journaling the results.
    private static let journalTime = Milliseconds.seconds(2)

    package func notify(_ notice: Notice, of binding: RunBinding, at moment: Instant) async -> [Delivery] {
        let limit = Milliseconds(Notice.maxDeliveryTime.count - Self.journalTime.count)
        var deliveries: [Delivery] = []
        for channel in notice.channels where !deliveries.contains(where: { $0.channel == channel }) {
            let row = await self.result(of: OutboxRow.id(of: notice.id.text, on: channel), before: moment + limit)
            let late =
                "the channel did not accept the notification within \(limit); delivery continues until it expires"
            deliveries.append(row.map { Delivery($0, on: channel) } ?? Delivery(channel: channel, failure: late))
        }
        return deliveries
    }
}

extension Delivery {
    fileprivate init(_ row: OutboxRow, on channel: String) {
        self.init(channel: channel, failure: row.result.failure, warning: row.result.warning)
        self.omission = row.state == .cancelled && !row.mayHaveArrived ? "not sent: no page is needed now" : nil
    }
}
