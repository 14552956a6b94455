// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import Monitoring
package import Outbox
import RunPlan
package import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// The keys of the daemon's problems that have a known end.
package enum DaemonProblem {
    package static let listener = "listener"
    package static let configuration = "configuration"
    package static let discovery = "discovery"
    package static let missingVoters = "missing-voters"
    package static let memory = "memory"
    package static let inventoryLoss = "inventory-loss"
}

/// Queues the daemon's own notices, and reports the state of delivery.
extension Engine {
    /// Starts delivering the outbox and reports its events; otherwise delivery starts with the first run.
    package func startDelivery(observer: @escaping @Sendable (OutboxDispatcher.Event) -> Void) {
        self.outbox.start(observer: observer)
    }

    func notices(of binding: RunBinding, source: (any RunNoticeSource)? = nil) -> RunNotices {
        RunNotices(binding: binding, configuration: { self.configuration }, dispatcher: self.outbox, source: source)
    }

    /// Queues a notice that concerns no run for `watch.channels`, and returns once it is durable.
    ///
    /// If the store has failed, the notice is sent without being stored.
    package func announce(
        _ notice: MonitorNotice,
        as origin: OutboxRow.Origin = .daemon,
        cluster: String? = nil,
        avoiding failed: [String] = []
    ) async {
        let rows = self.configuration.rows(of: notice, as: origin, at: self.clock.now, cluster: cluster)
        await self.outbox.submit(OutboxChanges(added: rows.filter { !failed.contains($0.channel) }))
    }

    /// Queues the follow-up that a problem is over, for the channels that were notified of it.
    package func resolve(problem: String, _ text: String, cluster: String? = nil) async {
        guard !self.outbox.channels.withFollowUps.isEmpty else {
            return
        }
        let notice = MonitorNotice(severity: .info, runbook: nil, message: text, incident: problem)
        var message = self.configuration.message(of: notice, at: self.clock.now)
        message.id += "-resolved"
        message.kind = .resolved
        var changes = OutboxChanges()
        changes.add(followUp: message, cluster: cluster)
        await self.outbox.submit(changes)
    }

    /// Waits for the first results of the due notifications, and returns the number still queued on each channel.
    @discardableResult
    package func finishDeliveries(within limit: Milliseconds) async -> [String: Int] {
        self.outbox.start()
        await self.outbox.drain(within: limit)
        let end = Instant(milliseconds: .max)
        let counts = (try? await self.store.outboxCounts(at: end, expiredSince: end)) ?? [:]
        return counts.mapValues(\.queued).filter { self.outbox.channels.policies[$0.key] != nil }
    }

    package func pruneOutbox() async throws {
        let cutoff = Instant(milliseconds: self.clock.now.milliseconds - OutboxLimits.retention.count)
        try await self.store.pruneOutbox(before: cutoff, keeping: OutboxLimits.retainedRows)
    }

    /// Returns the state of every configured channel, and of removed ones that have undelivered notifications.
    package func channelHealth() async throws -> [ChannelHealth] {
        try await self.store.channelHealth(of: self.configuration.channels.map(\.name), at: self.clock.now)
    }
}

extension OutboxStore {
    /// Returns the state of these channels, and of any others that have undelivered notifications, by name.
    package func channelHealth(of names: [String], at now: Instant) async throws -> [ChannelHealth] {
        let since = Instant(milliseconds: now.milliseconds - ChannelHealth.expiryWindow.count)
        let counts = try await self.outboxCounts(at: now, expiredSince: since)
        let statuses = try await self.channelStatuses()
        return Set(names).union(counts.keys).subtracting([""]).sorted().map { name in
            let failing = statuses[name].flatMap { $0.isFailing(at: now) ? $0 : nil }
            return ChannelHealth(
                name: name,
                queued: counts[name]?.queued ?? 0,
                expired: counts[name]?.expired ?? 0,
                failingSince: failing?.failingSince,
                problem: failing?.problem
            )
        }
    }
}

extension SelfhealConfiguration {
    func message(of notice: MonitorNotice, at moment: Instant) -> OutboxMessage {
        let name = "watch-\(ContentDigest(of: Array(notice.message.utf8)).description.suffix(16))"
        return OutboxMessage(
            id: "\(name)-\(moment.milliseconds)",
            incident: notice.incident ?? name,
            runbook: notice.runbook ?? "watch",
            title: "Selfheal daemon for \(self.clusters.map(\.clusterName).joined(separator: ", "))",
            severity: notice.severity,
            text: notice.message,
            at: moment
        )
    }

    /// Returns the rows of one of the daemon's notices for `watch.channels`.
    func rows(
        of notice: MonitorNotice,
        as origin: OutboxRow.Origin = .daemon,
        at moment: Instant,
        cluster: String? = nil
    ) -> [OutboxRow] {
        var (time, notBefore): (Instant, Instant?) = (moment, nil)
        if origin == .suppressed {
            // Equal notices within one period get the same id, so that the summary lists them once.
            time = Instant(milliseconds: moment.milliseconds - moment.milliseconds % OutboxLimits.summaryDelay.count)
            notBefore = moment + OutboxLimits.summaryDelay
        }
        let message = self.message(of: notice, at: time)
        return self.watch.channels.map {
            OutboxRow(message, to: $0, origin: origin, cluster: cluster, notBefore: notBefore)
        }
    }
}
