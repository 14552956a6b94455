// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import Monitoring
import Outbox
import ProblemTracking
import RunPlan
package import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
import SystemIO
import WatchSettings

/// The keys of the daemon's problems that have a known end.
package enum DaemonProblem {
    package static let listener = "listener"
    package static let configuration = "configuration"
    package static let discovery = "discovery"
    package static let missingVoters = "missing-voters"
    package static let exit = "exit"
    package static let memory = "memory"
    package static let inventoryLoss = "inventory-loss"
}

/// Queues the daemon's own notices, and reports the state of delivery.
extension Engine {
    /// Starts delivering the outbox and reports its events; otherwise delivery starts with the first run.
    package func startDelivery(observer: @escaping @Sendable (OutboxDispatcher.Event) -> Void) {
        self.outbox.start(observer: observer)
    }

    /// The current routes of notifications.
    package var noticeRoutes: NoticeRoutes {
        var routes = self.configuration.noticeRoutes
        routes.hasFollowUps = !self.outbox.channels.policies.isEmpty
        return routes
    }

    func notices(of run: RunIncident, source: (any RunNoticeSource)? = nil) -> RunNotices {
        RunNotices(of: run, configuration: { self.configuration }, dispatcher: self.outbox, source: source)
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
        let expiry = Instant(milliseconds: self.clock.now.milliseconds - OutboxLimits.retention.count)
        // The rows of an open problem say which channels must hear of its end.
        let cutoff = min(expiry, try await self.oldestProblem() ?? expiry)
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
    package var noticeRoutes: NoticeRoutes {
        var routes = NoticeRoutes(
            title: "Selfheal daemon for \(self.declaredClusters.joined(separator: ", "))",
            channels: self.daemonChannels,
            escalation: self.escalation,
            publicURL: self.http?.publicURL
        )
        routes.channelsByCluster = self.channelsByCluster
        return routes
    }
}
