// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

/// Sends the commands of a run with a ``HistoryLoss``, except for those that the lost history may have sent.
///
/// A command that has a receipt takes its result from there. That changes nothing on the host, so a freeze does not
/// prevent it.
final class ReconciledCommands: CommandRunner {
    private struct State {
        /// The receipt that each waiting command takes its result from.
        var adopted: [EffectID: EffectID] = [:]
        var stopped: Set<EffectID> = []
    }

    private let base: GuardedCommands
    private let history: LostHistory
    private let state = Mutex(State())

    init(base: GuardedCommands, history: LostHistory) {
        self.base = base
        self.history = history
    }

    func run(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        switch await self.history.find(command: act, on: node) {
        case .started(let receipt):
            let note = "selfheal: already started before the store lost its latest records (receipt \(receipt))\n"
            onOutput(CommandOutput(effect: act.effect, isError: true, text: note))
            return await self.base.guardRails.count(act) { await self.adopt(receipt, for: act, on: node) }
        case .neverStarted: return await self.base.run(act, on: node, onOutput: onOutput)
        case .unknown(let reason):
            return await act.repeatIfSafe(doubt: reason) { await self.base.run(act, on: node, onOutput: onOutput) }
        }
    }

    func inquire(_ act: Action, on node: Node?) async -> CommandReport {
        switch await self.history.find(command: act, on: node) {
        case .started(let receipt): await self.adopt(receipt, for: act, on: node)
        case .neverStarted: await self.base.inquire(act, on: node)
        case .unknown(let reason): await act.repeatIfSafe(doubt: reason) { await self.base.inquire(act, on: node) }
        }
    }

    func stop(_ effect: EffectID) async {
        let receipt = self.state.withLock { state in
            state.stopped.insert(effect)
            return state.adopted[effect]
        }
        await self.base.stop(receipt ?? effect)
    }

    private func adopt(_ receipt: EffectID, for act: Action, on node: Node?) async -> CommandReport {
        let wasStopped = self.state.withLock { state in
            state.adopted[act.effect] = receipt
            return state.stopped.remove(act.effect) != nil
        }
        defer { self.state.withLock { $0.adopted[act.effect] = nil } }
        if wasStopped {
            await self.base.stop(receipt)
        }
        var earlier = act
        earlier.effect = receipt
        return await self.base.inquire(earlier, on: node)
    }
}

/// Sends the requests of a run with a ``HistoryLoss``, except for those that the lost history may have sent.
///
/// An idempotency key is not enough, because the server may have forgotten it since.
struct ReconciledRequests: RequestRunner {
    let base: GuardedRequests
    let history: LostHistory

    func send(_ act: Action) async -> CommandReport {
        await self.reconcile(act) { await self.base.send(act) }
    }

    func inquire(_ act: Action) async -> CommandReport {
        await self.reconcile(act) { await self.base.inquire(act) }
    }

    func stop(_ effect: EffectID) async -> Bool {
        await self.base.stop(effect)
    }

    private func reconcile(_ act: Action, by body: () async -> CommandReport) async -> CommandReport {
        guard case .unknown(let reason) = await self.history.find(request: act) else {
            return await body()
        }
        return await act.repeatIfSafe(doubt: reason, by: body)
    }
}

extension Action {
    /// Lets `body` send an action that may have been sent before, if it only reads or is safe to repeat.
    fileprivate func repeatIfSafe(doubt: String, by body: () async -> CommandReport) async -> CommandReport {
        guard self.effectClass.isMutating else {
            return await body()
        }
        guard self.repeating == .safe else {
            return CommandReport(.inDoubt(reason: doubt))
        }
        let report = await body()
        // A deferred action is reconciled again after the freeze.
        guard case .notSent(let reason) = report.ending, !report.isDeferred else {
            return report
        }
        return CommandReport(.inDoubt(reason: "\(doubt); it was not sent again: \(reason)", mayStillRun: false))
    }
}

extension Engine {
    /// Returns a run's guarded runners, which are reconciled with the hosts if the run has lost history.
    static func runners(
        _ commands: GuardedCommands,
        _ requests: GuardedRequests,
        after history: LostHistory?
    ) -> (commands: any CommandRunner, requests: any RequestRunner) {
        guard let history else {
            return (commands, requests)
        }
        return (
            ReconciledCommands(base: commands, history: history), ReconciledRequests(base: requests, history: history)
        )
    }
}
