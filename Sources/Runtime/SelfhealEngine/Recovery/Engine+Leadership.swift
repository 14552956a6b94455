// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Leadership
package import Monitoring
import Outbox
import ProblemTracking
import RunPlan
import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import SystemIO
import WatchSettings

/// The parts of an engine that exist only with a shared store.
extension Engine {
    static let promotionLoss = "PostgreSQL was promoted without synchronous replication, and may have lost commits"
    private static let undetectedLoss =
        "PostgreSQL was restarted or promoted, and may have lost commits (if its promotions never lose any, set "
        + "'store: { lossless_promotions: true }' and restart the daemons)"
    /// The number of runs of one alert that get an id derived from it.
    private static let derivedRunLimit = 100

    /// Returns the instances that share the store; `nil` for SQLite.
    package var instances: (@Sendable () -> InstanceView)? {
        guard let lease = self.lease else {
            return nil
        }
        return { lease.view }
    }

    /// The instance from which this one has taken over without a handover, unless that was a standby's takeover.
    package var failedLeader: String? {
        self.lease.flatMap { $0.grant.isTakeover ? nil : $0.grant.failedLeader }
    }

    /// Whether the store has failed in a way that another instance, or a restart of this one, can overcome.
    package var hasLostSharedStore: Bool {
        self.lease != nil && self.store.fault?.mayPass == true
    }

    /// Lets another instance take over at once; the process must then exit.
    package func releaseLease() async {
        await self.lease?.release()
    }

    /// Freezes after a promotion that may have lost commits or a takeover by a standby, and returns the log entries.
    ///
    /// It must be called before any run is driven.
    package func recover() async throws -> [(event: String, message: String)] {
        guard let lease = self.lease, lease.grant.mayHaveLostCommits || lease.grant.isTakeover else {
            return []
        }
        var entries: [(event: String, message: String)] = []
        if lease.grant.mayHaveLostCommits {
            let reason = lease.grant.detectsPromotions ? Self.promotionLoss : Self.undetectedLoss
            try await self.recordHistoryLoss(reason: reason)
            entries.append(("history_loss", "all automation is frozen: \(reason)"))
        }
        if lease.grant.isTakeover {
            entries.append(("takeover", try await self.freezeAfterTakeover(by: lease.view.own)))
        }
        try await lease.finishRecovery()
        return entries
    }

    private func freezeAfterTakeover(by instance: String) async throws -> String {
        let settings = self.configuration.takeover
        let isAlone = try await self.freezes.current().all.allSatisfy(\.isOfTakeover)
        let resumes = isAlone && settings.resumesAutomatically
        try await self.freezes.freezeAll(because: Freeze.takeoverReason, at: self.clock.now)
        let end = resumes ? "for \(settings.recoveryDelay)" : "until an operator runs 'selfheal unfreeze'"
        let text = "The standby instance \(instance) is now the leader. Healing is frozen \(end)."
        await self.announceTakeover(text, severity: .critical)
        return text
    }

    /// Queues a notice for the channels of `disaster_recovery.failover`.
    package func announceTakeover(_ text: String, severity: Severity) async {
        var configuration = self.configuration
        configuration.watch.channels = configuration.takeoverChannels
        let notice = IncidentNotice(severity: severity, runbook: nil, message: text, incident: "takeover")
        await self.outbox.submit(OutboxChanges(added: configuration.noticeRoutes.rows(of: notice, at: self.clock.now)))
    }

    /// Lifts the freeze of a takeover unless an operator has done so, and announces whether healing resumes.
    package func endTakeover(_ freeze: Freeze) async throws {
        let old = try await self.freezes.current()
        guard try await self.freezes.lift(freeze) else {
            return
        }
        let new = self.freezes.known
        let text = new.all.first.map { "The standby site is ready, but automation is still \($0.refusal)." }
        // The end of the freeze resolves the incident, so this comes first.
        await self.announceTakeover(text ?? "Healing has resumed in the standby site.", severity: .warning)
        self.reportFreezes(from: old, to: self.freezes.known, by: freeze.by)
        await self.continueThawedRuns(by: freeze.by)
    }

    /// Returns an unused run id that depends only on the run's cause, or `nil` if a random id will do.
    ///
    /// If a promotion loses a run and its alert arrives again, the new run then finds the receipts of the lost one.
    package func derivedRunID(for accepted: AcceptedAlert?, in scope: MonitorScope) async throws -> RunID? {
        guard self.lease != nil, let accepted, !accepted.alert.began.isEmpty else {
            return nil
        }
        let alert = accepted.alert
        let day = alert.began.utf8.prefix(10).filter { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        let prefix = alert.kind != .webhook && day.count == 8 ? String(decoding: day, as: UTF8.self) : "alert"
        for repetition in 0..<Self.derivedRunLimit {
            let cause = [scope.stored(accepted.runbook), alert.subject, alert.began, "\(repetition)"]
            let id = "\(prefix)-\(ContentDigest(ofCanonical: .array(cause.map { .string($0) })).short)"
            if try await self.store.runs(.identifierPrefix(id)).isEmpty, try await self.store.endOfPrunedRun(id) == nil
            {
                return RunID(id)
            }
        }
        return nil
    }
}

extension OutboxDispatcher.Channels {
    /// Returns channels that check the lease before each attempt.
    func checking(_ lease: Lease?) -> Self {
        Self(policies: self.policies) { row, state in
            await lease?.enforceAfterHandover()
            return await self.attempt(row, state)
        }
    }
}

extension Freeze {
    /// Stored freezes are recognized by these words, so they must not change.
    fileprivate static let takeoverReason = "a standby instance has taken over from the primary site"

    /// Whether a takeover is its reason, so that it may end without an operator.
    package var isOfTakeover: Bool {
        self.by == Engine.daemonName && self.because == Self.takeoverReason
    }
}
