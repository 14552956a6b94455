// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import ProblemTracking
package import RunCore
import RunExecutor
package import RunPlan
import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import Synchronization
import SystemIO
import WatchSettings

extension Engine {
    /// Returns the freeze of all clusters, or else that of one of the clusters with these homes.
    package func freeze(of homes: [String?] = []) async throws -> Freeze? {
        try await self.freezes.current().freeze(of: homes)
    }

    package func activeFreezes() async throws -> Freezes {
        try await self.freezes.current()
    }

    /// Returns the triggered and manual runs that a monitor remembers, newest first.
    ///
    /// `plans` supply the subjects of alert-triggered runs.
    package func knownRuns(of plans: [Plan], in scope: MonitorScope = .main) async throws -> [KnownRun] {
        let summaries = try await self.runs(self.store.runs(.latest(JournalLimits.runsPerListing)), of: scope)
            .prefix(MonitorMachine.runLimit)
        let alerts = try await self.answeredAlerts(of: plans, startingRuns: Set(summaries.map(\.id)), in: scope)
        var runs =
            summaries
            .map { summary in
                let isOver = summary.outcome != nil || summary.state == RunState.stopped.rawValue
                var run = KnownRun(
                    run: RunID(summary.id),
                    runbook: summary.runbook,
                    began: Instant(milliseconds: summary.createdAt),
                    ended: isOver ? Instant(milliseconds: summary.updatedAt) : nil,
                    outcome: summary.outcome.flatMap { RunOutcome(rawValue: $0) }
                )
                run.person = summary.requestedBy == Self.daemonName.text ? nil : PersonName(summary.requestedBy)
                run.subject = alerts[summary.id]?.concern
                run.alert = alerts[summary.id]?.alert
                if let alert = run.alert {
                    let plan = plans.first { $0.runbook == summary.runbook }
                    run.isJob = alert.kind == .cron || plan?.isJob(for: alert) == true
                }
                run.isForCondition = run.person == nil && alerts[summary.id] == nil
                let given = (try? JSON(parsing: summary.parameters)) ?? .null
                if run.isForCondition {
                    run.subject = plans.first { $0.runbook == summary.runbook }?.concern { given[$0]?.stringValue }
                }
                for member in isOver && run.person == nil ? [] : given.members ?? [] {
                    run.parameters[member.name] = member.value.stringValue.map(Fact.string)
                }
                run.hasLeftDoubt = summary.state == RunState.endedInDoubt.rawValue
                run.locks = summary.locks
                run.isResumed = !isOver
                run.isWaiting = [.waitingForApproval, .waitingForAnswer, .inDoubt, .paused].contains(
                    RunState(rawValue: summary.state)
                )
                return run
            }
        for index in runs.indices where runs[index].isWaiting {
            // An unreadable run is reported when it is driven.
            runs[index].isAsked = (try? await self.store.journal(of: runs[index].run))?.awaitsStartApproval ?? false
        }
        for index in runs.indices where runs[index].person != nil && runs[index].ended == nil {
            runs[index].isRequest = (try? await self.store.binding(of: runs[index].run))?.isRequest ?? false
        }
        let window = self.configuration.watch.breakerWindow
        for index in runs.indices
        where runs[index].person == nil && self.clock.now.elapsed(since: runs[index].began) < window {
            runs[index].remarks.hasActed = await self.hasActed(runs[index].run, ending: runs[index].outcome)
        }
        return runs
    }

    /// Whether a cancelled or unneeded run changed anything.
    ///
    /// An unreadable run is assumed to have.
    private func hasActed(_ run: RunID, ending outcome: RunOutcome?) async -> Bool {
        guard outcome == .cancelled || outcome == .notNeeded else {
            return false
        }
        return (try? await self.store.journal(of: run))?.changes.isEmpty != true
    }

    /// Returns the doubts that an active run needs an operator to resolve.
    package func openDoubts(of run: RunID) async -> [RunMachine.Doubt] {
        await self.handle(of: run)?.snapshot()?.doubts ?? []
    }

    /// Returns the time up to which a daemon last monitored, or `nil` if none ever has.
    ///
    /// After a restore that is unknown, so it is taken to be the time of the restore.
    package func watchedUntil(in scope: MonitorScope = .main) async throws -> Instant? {
        let restored = try await self.store.value(for: StateKeys.restoredAt) ?? 0
        return try await self.store.value(for: StateKeys.watchedUntil(scope))
            .map { Instant(milliseconds: max($0, restored)) }
    }

    package func setWatchedUntil(_ moment: Instant, in scope: MonitorScope = .main) async throws {
        try await self.store.set(StateKeys.watchedUntil(scope), to: moment.milliseconds)
    }

    /// Returns the previous daemon's condition state.
    ///
    /// Unreadable state is discarded.
    package func conditions(in scope: MonitorScope = .main) async throws -> [String: ConditionSnapshot] {
        try await self.store.value(for: StateKeys.conditions(scope)) ?? [:]
    }

    package func setConditions(_ memory: [String: ConditionSnapshot], in scope: MonitorScope = .main) async throws {
        try await self.store.set(StateKeys.conditions(scope), to: memory)
    }

    /// Returns the persisted decisions for these runbooks, omitting unreadable ones.
    package func decisions(on runbooks: [String], in scope: MonitorScope = .main) async throws -> [String: [Decision]] {
        var decisions: [String: [Decision]] = [:]
        for runbook in runbooks {
            decisions[runbook] = try await self.store.value(for: StateKeys.decisions(on: runbook, scope))
        }
        return decisions
    }

    package func setDecisions(_ decisions: [Decision], on runbook: String, in scope: MonitorScope = .main) async throws
    {
        try await self.store.set(StateKeys.decisions(on: runbook, scope), to: decisions)
    }

    /// The requester of triggered runs.
    ///
    /// It contains a space, so it cannot clash with a login or a person's name.
    package static let daemonName: PersonName = RunBinding.daemonName

    /// Attaches the daemon, which then answers `why` and run requests, and is notified of freezes.
    package func attach(_ daemon: any AttachedDaemon) {
        self.attachedDaemon.withLock { $0 = daemon }
    }

    package var daemon: (any AttachedDaemon)? {
        self.attachedDaemon.withLock { $0 }
    }

    /// Returns the attached monitor of a scope, or that of the default cluster if the scope's cluster was removed.
    package func monitor(_ scope: MonitorScope) -> (any AttachedMonitor)? {
        let monitors = self.daemon?.attachedMonitors ?? []
        return monitors.first { $0.scope == scope } ?? monitors.first
    }
}
