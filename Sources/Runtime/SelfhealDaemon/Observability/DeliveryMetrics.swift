// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Outbox
import Synchronization

/// The metrics of the outbox, by channel.
final class DeliveryMetrics: Sendable {
    private let counts = Mutex<[String: [OutboxEvent.Kind: Int]]>([:])

    func count(_ event: OutboxEvent) {
        self.counts.withLock { $0[event.row.channel, default: [:]][event.kind, default: 0] += 1 }
    }

    func write(_ channels: [ChannelHealth], to page: inout MetricsPage) {
        let counts = self.counts.withLock { $0 }
        page.begin("selfheal_notice_deliveries_total", "counter", "Notifications in the outbox, by result.")
        for channel in Set(channels.map(\.name)).union(counts.keys).sorted() {
            // Failures have their own counter.
            for kind in OutboxEvent.Kind.allCases where kind != .failed {
                let labels = [("channel", channel), ("result", kind.rawValue)]
                page.sample("selfheal_notice_deliveries_total", labels, Double(counts[channel]?[kind] ?? 0))
            }
        }
        page.begin("selfheal_notices_queued", "gauge", "Notifications that are due and not delivered yet.")
        for channel in channels {
            page.sample("selfheal_notices_queued", [("channel", channel.name)], Double(channel.queued))
        }
        page.begin("selfheal_channel_failing", "gauge", "1 while the channel's deliveries fail.")
        for channel in channels {
            page.sample("selfheal_channel_failing", [("channel", channel.name)], channel.failingSince == nil ? 0 : 1)
        }
    }
}
