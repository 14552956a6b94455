// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Leadership
import Monitoring
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization
import SystemIO
import WatchSettings

/// Applies ``Admission`` to the actions of one live run: gathers the evidence, and sends what is admitted.
final class AdmissionGuard: ActionStage {
    private let admission: Mutex<Admission>
    private let records: SharedRecords
    private let probes: AdmissionProbes
    private let limits: @Sendable () -> BlastRadiusLimits
    private let freeze: @Sendable (Action) async throws -> Freeze?
    private let connectivityProblem: (@Sendable () async -> String?)?
    /// Returns whether the run comes from a backup and no operator has continued it yet.
    private let awaitsResume: @Sendable () async -> Bool
    /// Takes the time at which a limit lets the run continue.
    private let waits: @Sendable (Instant) -> Void
    private let lease: Lease?
    private let clock: any WallClock

    init(
        _ admission: Admission,
        records: SharedRecords,
        probes: AdmissionProbes,
        limits: @escaping @Sendable () -> BlastRadiusLimits = { BlastRadiusLimits() },
        freeze: @escaping @Sendable (Action) async throws -> Freeze? = { _ in nil },
        connectivityProblem: (@Sendable () async -> String?)? = nil,
        awaitsResume: @escaping @Sendable () async -> Bool = { false },
        waits: @escaping @Sendable (Instant) -> Void = { _ in },
        lease: Lease? = nil,
        clock: any WallClock = SystemWallClock()
    ) {
        self.admission = Mutex(admission)
        self.records = records
        self.probes = probes
        self.limits = limits
        self.freeze = freeze
        self.connectivityProblem = connectivityProblem
        self.awaitsResume = awaitsResume
        self.waits = waits
        self.lease = lease
        self.clock = clock
    }

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        guard call.maySend else {
            var report = await next(call)
            let nodes = self.update { admission, records in
                admission.nodesToSeeBack(after: call.act).filter {
                    admission.inheritsOutage(of: $0, in: records, at: self.clock.now)
                } + admission.inheritedDrains(of: call.act, in: records)
            }
            report.servingBefore = nodes.isEmpty ? nil : nodes
            return report
        }
        let report = await self.send(call.act) { await next(call) }
        guard call.isInquiry, case .notSent(let reason) = report.ending else {
            return report
        }
        return CommandReport(
            .inDoubt(reason: "the engine stopped while sending it, and it is not sent again: \(reason)")
        )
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
        let watched = self.admission.withLock { $0.nodesToSeeBack(after: act) }
        let (evidence, freeze) = await self.evidence(for: act)
        await self.lease?.enforceAfterHandover()
        let objection = self.update { admission, records in
            admission.deferral(of: act, at: evidence.now, records: &records)
                ?? admission.admit(&ticket, given: evidence, records: &records).map { obstacle in
                    if let end = obstacle.end {
                        self.waits(end)
                    }
                    return admission.report(of: obstacle, records: &records)
                }
        }
        var report = if let objection { objection } else { await body() }
        self.update { $0.finish(ticket, wasSent: !report.wasNeverSent, at: self.clock.now, records: &$1) }
        guard report.wasNeverSent else {
            let isTakedown = act.target != nil && act.effectClass.takesDown
            let owed = self.update { admission, records in
                watched.filter { admission.inheritsOutage(of: $0, in: records, at: evidence.now) }
            }
            let drained = self.update { $0.inheritedDrains(of: act, in: $1) }
            report.servingBefore = isTakedown ? owed + drained : drained.isEmpty ? nil : drained
            return report
        }
        // A freeze or a hold may also have begun while the connection was opened.
        let blocking = if freeze == nil { try? await self.freeze(act) } else { freeze }
        if let blocking {
            return CommandReport(deferredBy: .freeze, reason: blocking.text)
        }
        return objection ?? self.update { $0.deferral(of: act, at: self.clock.now, records: &$1) } ?? report
    }

    /// Counts an action that was already sent as a change, while `body` finds its result.
    func count(_ act: Action, by body: () async -> CommandReport) async -> CommandReport {
        guard act.effectClass.isMutating else {
            return await body()
        }
        let ticket = self.update { admission, records in
            var ticket = records.announce(act, in: admission.inventory, at: self.clock.now)
            admission.count(&ticket, at: self.clock.now, records: &records)
            return ticket
        }
        let report = await body()
        self.update { $0.finish(ticket, wasSent: !report.wasNeverSent, at: self.clock.now, records: &$1) }
        return report
    }

    /// The probes and the first health checks can take seconds, so the freeze is read last.
    ///
    /// A freeze that cannot be read applies.
    private func evidence(for act: Action) async -> (Admission.Evidence, Freeze?) {
        let (checks, dependsOnConnectivity) = self.update {
            ($0.checks(for: act, records: $1), $0.dependsOnConnectivity(act.effectClass))
        }
        let observations = await self.probes.run(checks)
        let connectivityProblem = dependsOnConnectivity ? await self.connectivityProblem?() : nil
        var evidence = Admission.Evidence(now: self.clock.now, limits: self.limits(), observations: observations)
        evidence.connectivityProblem = connectivityProblem
        do {
            let freeze = try await self.freeze(act)
            evidence.freeze = freeze?.refusal
            return (evidence, freeze)
        } catch {
            evidence.freeze = "cannot read the freeze state: \(error)"
            return (evidence, nil)
        }
    }

    private func update<Value: Sendable>(_ body: (inout Admission, inout NodeClaims) -> Value) -> Value {
        self.admission.withLock { admission in self.records.update { body(&admission, &$0) } }
    }
}

extension RunBinding {
    /// Whether a trigger started the run, and no approver agreed to heal a mass failure.
    var isUnattended: Bool {
        self.requestedBy == Engine.daemonName && !(self.plan.isForMassFailure && self.plan.hasEntryGate)
    }
}
