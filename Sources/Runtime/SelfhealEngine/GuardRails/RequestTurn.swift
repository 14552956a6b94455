// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
package import RunPlan
package import RunStorage
package import RunVocabulary
import Synchronization

/// Lets the requests of one runbook make their changes one after another.
///
/// A request pauses before its first change until it has its turn. It is cancelled there if another run has changed its
/// nodes since it began, and its approval may not cover that, as ``RequestRecord`` decides.
final class RequestTurn: LockWaiter {
    private let binding: RunBinding
    private let engine: Engine
    /// The search for such a run, which all parallel first changes share; its result is `nil` once the run has acted.
    private let check: Mutex<Task<String?, Never>?>
    private let hasTurn = Atomic(false)

    /// Returns `nil` if the run is no request.
    init?(of binding: RunBinding, hasActed: Bool, engine: Engine) {
        guard binding.isRequest else {
            return nil
        }
        (self.binding, self.engine) = (binding, engine)
        // Only a daemon can start it again, and a retry has its own questions.
        self.check = Mutex(hasActed || binding.retry != nil || engine.daemon == nil ? Task { nil } : nil)
    }

    func takeBack(for acts: [Action], willRecheck: Bool) async -> String? {
        guard !self.hasTurn.load(ordering: .sequentiallyConsistent) else {
            return nil
        }
        do {
            let obstacle = try await self.engine.locks.takeTurn(for: self.binding)
            self.hasTurn.store(obstacle == nil, ordering: .sequentiallyConsistent)
            return obstacle
        } catch {
            return "cannot take its turn: \(error)"
        }
    }

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        guard call.maySend, call.act.effectClass.isMutating else {
            return await next(call)
        }
        if let obstacle = await self.takeBack(for: [call.act], willRecheck: false) {
            return CommandReport(deferredBy: .lock, reason: obstacle)
        }
        // A run that is already ending must finish its last steps, and must not start again.
        guard !call.act.step.isFailureHandling, !call.act.step.isUndo,
            !call.act.step.isCleanup(inPlanWithCleanup: self.binding.plan.states.contains { $0.state.cleanup != nil })
        else {
            return await next(call)
        }
        let check = self.check.withLock { known in
            let check = known ?? Task { await self.engine.change(since: self.binding) }
            known = check
            return check
        }
        guard let reason = await check.value else {
            return await next(call)
        }
        do {
            try await self.engine.store.set(StateKeys.restart(ofRun: self.binding.run.text), to: reason)
        } catch {
            return CommandReport(deferredBy: .obsolete, reason: "\(reason); start the request again (\(error))")
        }
        return CommandReport(deferredBy: .obsolete, reason: "\(reason), so the request starts again as a new run")
    }
}

extension RunBinding {
    /// The locks that a request holds from its first change: one for each of its own, or else one for its runbook.
    var turnLocks: [PlanLock] {
        guard self.isRequest else {
            return []
        }
        let own = self.clusterLocks.map { "lock \($0.name)" }
        let names = own.isEmpty ? [MonitorScope.cluster(self.inventory.home).stored(self.plan.runbook)] : own
        return names.map { PlanLock(name: "turn of \($0)", wait: .zero, sharing: nil) }
    }
}

extension Engine {
    /// Describes a change since a request began: by a run of its runbook on its nodes, or by another runbook under its lock.
    fileprivate func change(since request: RunBinding) async -> String? {
        do {
            let own = try await self.store.run(request.run.text).summary
            let runs = try await self.store.runs(.latest(JournalLimits.runsPerListing)).filter { other in
                other.id != own.id && (other.outcome == nil || other.updatedAt > own.createdAt)
                    && (other.runbook == own.runbook || other.locks.contains(where: own.locks.contains))
            }
            guard !runs.isEmpty else {
                return nil
            }
            let record = RequestRecord(
                of: try await self.store.journal(of: request.run),
                requestedAt: Instant(milliseconds: own.createdAt)
            )
            for other in runs {
                let journal = try await self.store.journal(of: RunID(other.id))
                let (binding, acts) = (journal.binding, journal.changes.map(\.action))
                // An unfinished run with other locks may have made its changes before the request began.
                guard binding.inventory.home == request.inventory.home, !acts.isEmpty,
                    other.outcome != nil || acts.contains(where: { $0.requestedAt.milliseconds > own.createdAt })
                else {
                    continue
                }
                let nodes = Set(acts.flatMap { $0.concernedNodes(in: binding) })
                if other.runbook != own.runbook {
                    return "run \(other.id) of '\(other.runbook)' has made changes under the same lock in the meantime"
                } else if request.mayChange(anyOf: nodes),
                    !record.staysApproved(
                        after: RequestRecord(of: journal, requestedAt: Instant(milliseconds: other.createdAt))
                    )
                {
                    return "run \(other.id) has changed \(nodes.sorted().abbreviatedList) in the meantime"
                }
            }
            return nil
        } catch {
            return "the other runs could not be read (\(error))"
        }
    }

    /// Returns the new run of a request that was cancelled as outdated, with the text of its runbook.
    package func restart(of run: RunID, as id: () -> RunID) async -> (binding: RunBinding, source: String)? {
        guard let reason = try? await self.store.value(for: StateKeys.restart(ofRun: run.text)),
            let row = try? await self.store.run(run.text), row.summary.outcome == RunOutcome.cancelled.rawValue,
            let binding = try? await self.store.binding(of: run), let events = try? await self.store.events(of: run),
            // An operator's cancel also ends the request.
            !events.contains(where: { if case .cancelRequested = $0 { true } else { false } })
        else {
            return nil
        }
        return (binding.restarted(as: id(), because: reason), row.source)
    }

    /// Returns the cancelled manual runs, oldest first, of which an earlier daemon may not have started all again.
    package func cancelledRequests(in scope: MonitorScope) async throws -> [RunID] {
        let runs = try await self.store.runs(.latest(JournalLimits.runsPerListing)).filter {
            $0.outcome == RunOutcome.cancelled.rawValue && $0.requestedBy != Self.daemonName.text
        }
        return try await self.runs(runs, of: scope).reversed().map { RunID($0.id) }
    }

    /// Records that an outdated request does not start again.
    package func abandonRestart(of run: RunID) async throws {
        try await self.store.set(StateKeys.restart(ofRun: run.text), to: nil)
    }
}

extension Store {
    /// Returns the run as which an outdated request has started again, and whether that start is still to come.
    package func successor(ofRun run: String) async throws -> (run: String?, isExpected: Bool) {
        // One write replaces the reason with the successor, so this order cannot miss both.
        let reason = try await self.value(for: StateKeys.restart(ofRun: run))
        let successor = try await self.value(for: StateKeys.successor(ofRun: run))
        return (successor, successor == nil && reason?.isEmpty == false)
    }
}
