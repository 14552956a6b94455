// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
package import Outbox
package import ProblemTracking
import RunCore
package import RunPlan
import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import SystemIO
import WatchSettings

/// Stores the problems and node records of the monitors, and reads what they need to know about runs.
extension Engine {
    /// The number of unsuccessful runs whose journals a starting daemon reads.
    private static let countedRunLimit = 50

    package func problems(in scope: MonitorScope) async throws -> ProblemSnapshot? {
        try await self.store.value(for: StateKeys.problems(scope))
    }

    package func nodeRecords(in scope: MonitorScope) async throws -> StoredNodes? {
        try await self.store.value(for: StateKeys.nodes(scope))
    }

    package func store(_ nodes: StoredNodes, in scope: MonitorScope) async throws {
        var nodes = nodes
        var setting = try StateKeys.nodes(scope).setting(nodes)
        while setting.value.utf8.count > JournalLimits.valueBytes {
            nodes.halve()
            setting = try StateKeys.nodes(scope).setting(nodes)
        }
        try await self.store.setSetting(setting.key, to: setting.value)
    }

    /// Stores problems together with their notifications; if the store has failed, those are sent anyway.
    package func store(_ snapshot: ProblemSnapshot?, with changes: OutboxChanges, in scope: MonitorScope) async throws {
        guard var snapshot else {
            return await self.outbox.submit(changes)
        }
        do {
            var setting = try StateKeys.problems(scope).setting(snapshot)
            // The next daemon finds the others again, under new incidents.
            while setting.value.utf8.count > JournalLimits.valueBytes, !snapshot.problems.isEmpty {
                snapshot.halve()
                setting = try StateKeys.problems(scope).setting(snapshot)
            }
            if changes.isEmpty {
                return try await self.store.setSetting(setting.key, to: setting.value)
            }
            try await self.store.appendAudit([], with: setting, outbox: changes)
            self.outbox.didStore(changes)
        } catch {
            var changes = changes
            // The next daemon may not know these incidents, but it resolves the page about this one's exit.
            for index in changes.added.indices where self.storeFailure != nil && !self.hasLostSharedStore {
                changes.added[index].message.incident = DaemonProblem.exit
            }
            await self.outbox.submit(changes)
            throw error
        }
    }

    /// Returns the time at which the oldest stored problem began.
    func oldestProblem() async throws -> Instant? {
        var oldest = Soonest()
        for scope in self.configuration.monitorScopes {
            oldest.add(try await self.problems(in: scope)?.problems.map(\.since).min())
        }
        return oldest.moment
    }

    /// Returns the remarks of a run; an unreadable run is assumed to have changed something.
    package func remarks(of run: RunID, boundTo binding: RunBinding?) async -> RunRemarks {
        var known = KnownRun(run: run, runbook: "", began: self.clock.now)
        await self.complete(&known, boundTo: binding)
        return known.remarks
    }

    /// Adds what the journals say to the runs that are unfinished, or whose end the stored problems do not know.
    ///
    /// The same goes for the runs of open problems that may have been blocked, whose triggers then fire again,
    /// and for the latest runs that the circuit breaker would count, which may have been denied.
    package func completing(
        _ runs: [KnownRun],
        for stored: ProblemSnapshot?,
        watchedUntil: Instant?
    ) async -> [KnownRun] {
        let unfinished = Set(stored?.problems.flatMap(\.work.runs) ?? [])
        let ended = stored?.problems.flatMap(\.endedRuns) ?? []
        let (now, window) = (self.clock.now, self.configuration.watch.breakerWindow)
        let counted = runs.filter { !$0.isJob && $0.outcome?.isEarly == true && now < ($0.ended ?? now) + window }
        let needed = unfinished.union(counted.suffix(Self.countedRunLimit).map(\.run)).union(
            ended.filter { !$0.hasActed && $0.outcome.isEarly }.map(\.run)
        )
        var runs = runs
        for index in runs.indices
        where runs[index].ended == nil || needed.contains(runs[index].run)
            || stored?.lacks(runs[index].run, begunAt: runs[index].began, watchedUntil: watchedUntil) == true
        {
            await self.complete(&runs[index])
        }
        return runs
    }

    private func complete(_ run: inout KnownRun, boundTo binding: RunBinding? = nil) async {
        do {
            let journal = try await self.store.journal(of: run.run, boundTo: binding)
            run.incident = journal.binding.incident ?? journal.binding.retry?.incident
            run.remarks = RunRemarks(of: journal)
        } catch {
            run.remarks.hasActed = true
        }
    }
}
