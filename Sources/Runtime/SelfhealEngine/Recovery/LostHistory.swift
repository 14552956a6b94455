// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HostCommands
import RunActions
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import Synchronization

/// Determines whether the actions of a run with a ``HistoryLoss`` were already sent.
final class LostHistory: Sendable {
    enum Finding {
        /// The action, or a later attempt of it, has this receipt.
        case started(EffectID)
        case neverStarted
        case unknown(reason: String)
    }

    private let loss: HistoryLoss
    private let run: RunID
    private let store: any Store
    private let receipts: ReceiptCommandRunner
    /// The steps and targets that the journal has an action for.
    private let known: Mutex<Set<Substring>>
    /// One listing per host is enough, because only this engine can add receipts after it.
    private let listings = Mutex<[Node?: ReceiptListing]>([:])

    /// Returns `nil` for a run whose journal is complete.
    init?(of run: RunID, in store: any Store, receipts: ReceiptCommandRunner) async throws {
        guard let loss = try await store.value(for: StateKeys.historyLoss(ofRun: run.text)) else {
            return nil
        }
        var known: Set<Substring> = []
        for case .began(let effect, _) in try await store.events(of: run) {
            known.insert(effect.parts.action)
        }
        self.loss = loss
        self.run = run
        self.store = store
        self.receipts = receipts
        self.known = Mutex(known)
    }

    func find(command act: Action, on node: Node?) async -> Finding {
        let own = act.effect.parts
        self.known.withLock { _ = $0.insert(own.action) }
        guard act.repeating != .never else {
            return await self.unknown(act, "it leaves no receipt")
        }
        let listing: ReceiptListing
        do {
            listing = try await self.listing(beside: act.effect, on: node)
        } catch {
            return await self.unknown(act, "its receipt cannot be read: \(error.message)")
        }
        // An attempt that did not reach the host has no receipt, but its retry may have one.
        let attempts = listing.started.filter { $0.parts.action == own.action && $0.parts.attempt >= own.attempt }
        if let first = attempts.min(by: { $0.parts.attempt < $1.parts.attempt }) {
            return .started(first)
        }
        guard node != nil else {
            return await self.unknown(act, "its receipt may be on another machine")
        }
        guard self.loss.trustsMissingReceipts, !listing.isSwept else {
            return await self.unknown(act, "its receipt may have been removed since")
        }
        // If the run took another path then, one of its other commands may have done the same work.
        let other = self.known.withLock { known in listing.started.first { !known.contains($0.parts.action) } }
        guard let other else {
            return .neverStarted
        }
        return await self.unknown(act, "the host ran a command of this run that the journal lacks (receipt \(other))")
    }

    func find(request act: Action) async -> Finding {
        await self.unknown(act, "a request leaves no receipt")
    }

    private func listing(beside effect: EffectID, on node: Node?) async throws(ReceiptListing.Failure) -> ReceiptListing
    {
        if let known = self.listings.withLock({ $0[node] }) {
            return known
        }
        let listing = try await self.receipts.listReceipts(beside: effect, on: node).get()
        self.listings.withLock { $0[node] = listing }
        return listing
    }

    /// Reports a doubt, unless the action is the retry of one that an operator has settled as not happened.
    private func unknown(_ act: Action, _ reason: String) async -> Finding {
        if act.attempt > 1, let events = try? await self.store.events(of: self.run, after: Int(self.loss.records)) {
            for case .settled(act.step, let settlement, _) in events
            where !settlement.happened && (settlement.target == nil || settlement.target == act.target) {
                return .neverStarted
            }
        }
        return .unknown(reason: "it may have been sent before the store lost its latest records, and \(reason)")
    }
}

extension EffectID {
    /// The length at which the readable part of an id is cut.
    private static let cutLength = 96

    /// Splits `RUN.STEP.TARGET.ATTEMPT.DIGEST` into the part that all attempts share, and the attempt.
    ///
    /// An id that may have been cut shares nothing with others.
    fileprivate var parts: (action: Substring, attempt: Int) {
        let readable = self.text[..<(self.text.lastIndex(of: ".") ?? self.text.endIndex)]
        guard readable.utf8.count < Self.cutLength, let dot = readable.lastIndex(of: "."),
            let attempt = Int(readable[dot...].dropFirst())
        else {
            return (self.text[...], 0)
        }
        return (readable[..<dot], attempt)
    }
}
