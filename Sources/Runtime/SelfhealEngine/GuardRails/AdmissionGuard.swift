// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Leadership
import Monitoring
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization
import SystemIO

/// Applies ``Admission`` to the actions of one live run: gathers the evidence, and sends what is admitted.
final class AdmissionGuard: Sendable {
    private let admission: Mutex<Admission>
    private let ledger: SharedLedger
    private let probes: AdmissionProbes
    private let limits: @Sendable () -> BlastRadiusLimits
    private let freeze: @Sendable (Action) async throws -> Freeze?
    private let connectivityProblem: (@Sendable () async -> String?)?
    private let holds: @Sendable () -> [Hold]
    /// Returns whether the run comes from a backup and no operator has continued it yet.
    private let awaitsResume: @Sendable () async -> Bool
    private let lease: Lease?
    private let clock: any WallClock

    init(
        _ admission: Admission,
        ledger: SharedLedger,
        probes: AdmissionProbes,
        limits: @escaping @Sendable () -> BlastRadiusLimits = { BlastRadiusLimits() },
        freeze: @escaping @Sendable (Action) async throws -> Freeze? = { _ in nil },
        connectivityProblem: (@Sendable () async -> String?)? = nil,
        holds: @escaping @Sendable () -> [Hold] = { [] },
        awaitsResume: @escaping @Sendable () async -> Bool = { false },
        lease: Lease? = nil,
        clock: any WallClock = SystemWallClock()
    ) {
        self.admission = Mutex(admission)
        self.ledger = ledger
        self.probes = probes
        self.limits = limits
        self.freeze = freeze
        self.connectivityProblem = connectivityProblem
        self.holds = holds
        self.awaitsResume = awaitsResume
        self.lease = lease
        self.clock = clock
    }

    /// Lets `body` send the action, or reports it as not sent, with the reason.
    func send(_ act: Action, by body: () async -> CommandReport) async -> CommandReport {
        guard act.effectClass.isMutating else {
            return await body()
        }
        guard await !self.awaitsResume() else {
            return CommandReport(
                deferredBy: .restore,
                reason: "the run was restored from a backup, and may have been cancelled since"
            )
        }
        var ticket = self.update { $1.announce(act, in: $0.inventory, at: self.clock.now) }
        let (evidence, freeze) = await self.evidence(for: act)
        await self.lease?.enforceAfterHandover()
        let report =
            if let reason = self.update({ $0.admit(&ticket, given: evidence, ledger: &$1) }) {
                CommandReport.refused(because: reason)
            } else {
                await body()
            }
        self.update { $0.finish(ticket, wasSent: !report.wasNeverSent, at: self.clock.now, ledger: &$1) }
        guard report.wasNeverSent else {
            return report
        }
        // A freeze may also have begun while the connection was opened.
        let blocking = if freeze == nil { try? await self.freeze(act) } else { freeze }
        guard let blocking, blocking.pausesRuns else {
            return report
        }
        return CommandReport(deferredBy: .freeze, reason: blocking.text)
    }

    /// Counts an action that was already sent as a change, while `body` finds its result.
    func count(_ act: Action, by body: () async -> CommandReport) async -> CommandReport {
        guard act.effectClass.isMutating else {
            return await body()
        }
        var ticket = self.update { $1.announce(act, in: $0.inventory, at: self.clock.now) }
        let evidence = Admission.Evidence(now: self.clock.now, limits: BlastRadiusLimits(), observations: nil)
        _ = self.update { $0.admit(&ticket, given: evidence, ledger: &$1) }
        let report = await body()
        self.update { $0.finish(ticket, wasSent: !report.wasNeverSent, at: self.clock.now, ledger: &$1) }
        return report
    }

    /// The probes and the first health checks can take seconds, so the freeze is read last.
    ///
    /// A freeze that cannot be read applies.
    private func evidence(for act: Action) async -> (Admission.Evidence, Freeze?) {
        let (checks, dependsOnConnectivity) = self.admission.withLock {
            ($0.checks(for: act), $0.dependsOnConnectivity(act.effectClass))
        }
        let observations = await self.probes.run(checks)
        let connectivityProblem = dependsOnConnectivity ? await self.connectivityProblem?() : nil
        var evidence = Admission.Evidence(now: self.clock.now, limits: self.limits(), observations: observations)
        evidence.connectivityProblem = connectivityProblem
        evidence.holds = self.holds()
        do {
            let freeze = try await self.freeze(act)
            evidence.freeze = freeze?.refusal
            return (evidence, freeze)
        } catch {
            evidence.freeze = "cannot read the freeze state: \(error)"
            return (evidence, nil)
        }
    }

    private func update<Value: Sendable>(_ body: (inout Admission, inout ChangeLedger) -> Value) -> Value {
        self.admission.withLock { admission in self.ledger.update { body(&admission, &$0) } }
    }
}

/// The ``ChangeLedger`` that all runs of one engine share.
final class SharedLedger: Sendable {
    private let ledger = Mutex(ChangeLedger())
    private let reading = Mutex<Task<Void, any Error>?>(nil)

    func add(_ changes: [NodeName: Instant]) {
        self.ledger.withLock { $0.add(changes) }
    }

    /// Adds the changes of earlier engines once, however many runs ask at the same time.
    ///
    /// After a failure, the next caller reads them again.
    func complete(with read: @escaping @Sendable () async throws -> [NodeName: Instant]) async throws {
        let task = self.reading.withLock { reading in
            let task = reading ?? Task { self.add(try await read()) }
            reading = task
            return task
        }
        do {
            try await task.value
        } catch {
            self.reading.withLock { $0 = $0 == task ? nil : $0 }
            throw error
        }
    }

    fileprivate func update<Value: Sendable>(_ body: (inout ChangeLedger) -> Value) -> Value {
        self.ledger.withLock { body(&$0) }
    }
}

extension RunBinding {
    /// Whether a trigger started the run, and no approver agreed to heal a mass failure.
    var isUnattended: Bool {
        self.requestedBy == Engine.daemonName && !(self.plan.isForMassFailure && self.plan.hasEntryGate)
    }
}
