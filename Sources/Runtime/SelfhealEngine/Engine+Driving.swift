// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import HostCommands
import Monitoring
import Outbox
import ProblemTracking
import RunCore
package import RunExecutor
import RunPlan
import RunPorts
import RunReports
import RunStorage
import RunTracing
package import RunVocabulary
import SecretMasking
import SelfhealConfiguration
import Synchronization
import SystemIO

/// Drives a stored run from its start or from the end of its journal.
extension Engine {
    /// The number of attempts to resume a run that operators modify concurrently.
    private static let resumeAttempts = 3
    /// The maximum time by which sweeping old receipts may delay the end of a run.
    private static let sweepTimeout = Duration.seconds(15)
    /// The longest that an approval request waits for its forecast.
    private static let forecastTime = Milliseconds.seconds(4)

    /// Drives a run to its end, either from the start or from the end of its journal.
    ///
    /// A new run does not start while an earlier run of its runbook has something in doubt, unless that is overridden.
    /// `waitsForLock` is told while it waits for another run's lock.
    package func drive(
        _ run: RunID,
        observer: any RunObserver,
        despiteDoubt: Bool = false,
        waitsForLock: @Sendable (Bool) -> Void = { _ in }
    ) async throws -> RunOutcome {
        try await self.stopping(run) {
            for _ in 1..<Self.resumeAttempts {
                do {
                    return try await self.resumeRun(run, observer, despiteDoubt, waitsForLock)
                } catch let error as StoreError where error.isSequenceConflict {
                    // An operator modified the stored run while it was being read.
                }
            }
            return try await self.resumeRun(run, observer, despiteDoubt, waitsForLock)
        }
    }

    /// Marks a run as stopped if its journal is corrupt, because it can never end and must not hold locks.
    func stopping(_ run: RunID, ifDamaged body: () async throws -> RunOutcome) async throws -> RunOutcome {
        do {
            return try await body()
        } catch  where error.indicatesCorruption {
            let now = self.clock.now.milliseconds
            let state = RunState.stopped.rawValue
            // The journal error is thrown even if these writes fail.
            try? await self.holds.lapse(run)
            try? await self.store.append(
                [],
                runUpdate: RunUpdate(run: run.text, state: state, outcome: nil, updatedAt: now),
                audit: []
            )
            throw error
        }
    }

    private func resumeRun(
        _ run: RunID,
        _ observer: any RunObserver,
        _ despiteDoubt: Bool,
        _ waitsForLock: @Sendable (Bool) -> Void
    ) async throws -> RunOutcome {
        let (binding, isFresh) = try await self.binding(of: run)
        if !isFresh {
            try await self.store.convert(run, audit: self.auditTrail.keys)
        }
        // Read the secrets before taking the locks, so that a run without them blocks no other.
        let secrets = try await self.secrets(toResume: binding)
        // A run that has started already holds its locks. A new run accepts no operator input while it waits for them.
        let records = isFresh ? [] : try await self.store.records(of: run.text, from: 1, limit: 1)
        let isNew = records.isEmpty
        var refusal = isNew ? binding.refusalToStart : nil
        if isNew, !despiteDoubt, refusal == nil {
            refusal = try await self.doubtAgainstStart(of: binding)
        }
        if refusal == nil {
            refusal = try await self.takeLocks(for: binding, isNew: isNew, waits: waitsForLock)
        }
        if isNew, !despiteDoubt, refusal == nil {
            refusal = try await self.holdAgainstStart(of: binding, hasLocks: true)
            if let reason = refusal, binding.requestedBy != Self.daemonName {
                refusal = "\(reason); \(try await self.adviceAgainstHolds(for: binding))"
            }
        }
        return try await self.execute(
            binding,
            secrets: secrets,
            isFresh: isFresh,
            refusal: refusal,
            log: StoreLog(store: self.store, audit: self.auditTrail),
            memory: StoredIncarnations(store: self.store, run: run, isShared: self.lease != nil),
            observer: observer
        )
    }

    /// Reads the secrets of a run, of which one that is about to be abandoned needs none.
    private func secrets(toResume binding: RunBinding) async throws -> RunSecrets {
        do {
            return try await RunSecrets.read(for: binding, configured: self.configuration.secrets)
        } catch {
            guard (try? await self.store.journal(of: binding.run, boundTo: binding))?.difference != nil else {
                throw error
            }
            return RunSecrets(of: binding, parameters: [:], configured: self.configuration.secrets)
        }
    }

    func execute(
        _ binding: RunBinding,
        secrets: RunSecrets,
        isFresh: Bool,
        refusal: String?,
        log: StoreLog,
        memory: StoredIncarnations,
        observer: any RunObserver
    ) async throws -> RunOutcome {
        let run = binding.run
        let clusters = RunClusters(of: binding)
        let probes = self.probeRunner(for: binding)
        let yielding = YieldingLocks(of: binding, manager: self.locks, observer: observer as? any YieldObserver)
        let earlier = isFresh ? nil : try await self.store.journal(of: run, boundTo: binding)
        let incident = RunIncident(binding, remarks: earlier.map(RunRemarks.init) ?? RunRemarks())
        let locks: (any LockWaiter)? =
            yielding ?? RequestTurn(of: binding, hasActed: incident.remarks.hasEndedChange, engine: self)
        let (pipeline, receipts) = try await self.pipeline(
            for: binding,
            clusters,
            after: earlier,
            memory: memory,
            probes: probes,
            locks: locks
        )
        let notices = self.notices(of: incident, source: observer as? any RunNoticeSource)
        #if DEBUG
        let log = CrashingLog.around(log.notifying(notices).holding(in: self.holds, for: binding))
        #else
        let log = log.notifying(notices).holding(in: self.holds, for: binding)
        #endif
        self.outbox.start()
        if !isFresh {
            self.keepSilences()
        }
        var dependencies = RunDriver.Dependencies(
            log: log,
            commands: pipeline,
            requests: pipeline.requests,
            probes: CorrectedMonitors(base: probes) { self.configuration.spanningInventory },
            messenger: self.outbox,
            observer: PauseObserver(base: observer, engine: self, locks: locks),
            clock: self.clock,
            secrets: secrets
        )
        dependencies.forecastTime = Self.forecastTime
        let keeper = try await StoredSecrets.open(
            for: binding,
            into: secrets,
            store: self.store,
            keys: self.auditTrail.keys,
            receipts: receipts
        )
        dependencies.keeper = keeper
        if let yielding {
            dependencies.onFlush = { try await yielding.yield(ifWaiting: $0) }
        }
        let trace = self.traceExport.exporter.map { RunTrace(of: binding, exporter: $0) }
        let driver = RunDriver(binding: binding, dependencies: self.instrumented(dependencies, of: run, trace))
        // From here on operator input must go through the driver, because a vote written directly would conflict with
        // its journal.
        await self.journalTurns.takingTurn(in: run) { [handle = driver.handle, output = dependencies.recentOutput] in
            self.state.withLock { $0.handles[run] = (handle, clusters.scope, output) }
        }
        defer {
            self.state.withLock { $0.handles[run] = nil }
            self.heldRuns.withLock { _ = $0.remove(run) }
            self.limitEnds.withLock { $0[run] = nil }
            driver.handle.close()
        }
        // A run that has not started cannot have any operator events.
        let journal = isFresh ? nil : try await self.store.journal(of: run, boundTo: binding)
        trace?.restore(from: journal?.entries ?? [])
        let outcome: RunOutcome
        if let journal, let ending = journal.state.outcome {
            outcome = ending
        } else if let journal, let difference = journal.difference {
            outcome = try await driver.abandon(journal, because: difference)
        } else {
            outcome = try await self.run(driver, of: binding, after: journal, refusal: refusal)
        }
        try await self.locks.releaseLocks(binding.clusterLocks + binding.turnLocks, of: run)
        if !outcome.isEarly {
            try await keeper?.delete()
        }
        await receipts.sweep(by: StoredSweeps(store: self.store), within: Self.sweepTimeout)
        return outcome
    }

    /// Starts a run, or continues it after its `journal`.
    private func run(
        _ driver: RunDriver,
        of binding: RunBinding,
        after journal: RunJournal?,
        refusal: String?
    ) async throws -> RunOutcome {
        let (run, scope) = (binding.run, RunClusters(of: binding).scope)
        let needsConfirmation = journal != nil && binding.triggerFacts != nil
        var prelude: [RunEvent] = needsConfirmation ? [.resumed(at: self.clock.now)] : []
        if let what = self.earlyResolutions.withLock({ $0.removeValue(forKey: run) }) {
            prelude.append(.triggerCleared(what: what, at: self.clock.now))
        }
        let confirmation = needsConfirmation ? Task { await self.confirmTrigger(of: run, in: scope) } : nil
        defer { confirmation?.cancel() }
        return try await driver.run(
            history: journal?.events ?? [],
            bindingDigest: journal?.bindingDigest(),
            refusal: refusal,
            prelude: prelude
        )
    }
}

extension StoreError {
    var isSequenceConflict: Bool {
        if case .sequenceConflict = self.code { true } else { false }
    }
}
