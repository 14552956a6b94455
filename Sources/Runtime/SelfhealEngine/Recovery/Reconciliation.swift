// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

/// Sends the actions of a run with a ``HistoryLoss``, except for those that the lost history may have sent.
///
/// A command that has a receipt takes its result from there. That changes nothing on the host, so a freeze does not
/// prevent it. For a request an idempotency key is not enough, because the server may have forgotten it since.
final class Reconciliation: ActionStage {
    private struct State {
        /// The receipt that each waiting command takes its result from.
        var adopted: [EffectID: EffectID] = [:]
        var stopped: Set<EffectID> = []
    }

    private let history: LostHistory
    private let guardRails: AdmissionGuard
    private let receipts: any CommandRunner
    private let state = Mutex(State())

    init(history: LostHistory, guardRails: AdmissionGuard, receipts: any CommandRunner) {
        self.history = history
        self.guardRails = guardRails
        self.receipts = receipts
    }

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        let act = call.act
        let finding =
            call.isRequest
            ? await self.history.find(request: act) : await self.history.find(command: act, on: call.node)
        switch finding {
        case .unknown(let reason): return await act.repeatIfSafe(doubt: reason) { await next(call) }
        case .started(let receipt) where !call.isRequest:
            guard !call.isInquiry else {
                return await self.adopt(receipt, for: call, next)
            }
            let note = "selfheal: already started before the store lost its latest records (receipt \(receipt))\n"
            call.onOutput(CommandOutput(effect: act.effect, isError: true, text: note))
            return await self.guardRails.count(act) { await self.adopt(receipt, for: call, next) }
        case .started, .neverStarted: return await next(call)
        }
    }

    func stop(_ effect: EffectID) -> EffectID {
        self.state.withLock { state in
            state.stopped.insert(effect)
            return state.adopted[effect] ?? effect
        }
    }

    private func adopt(_ receipt: EffectID, for call: ActionCall, _ next: Next) async -> CommandReport {
        let wasStopped = self.state.withLock { state in
            state.adopted[call.act.effect] = receipt
            return state.stopped.remove(call.act.effect) != nil
        }
        defer { self.state.withLock { $0.adopted[call.act.effect] = nil } }
        if wasStopped {
            await self.receipts.stop(receipt)
        }
        var earlier = call
        (earlier.act.effect, earlier.isInquiry) = (receipt, true)
        return await next(earlier)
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
