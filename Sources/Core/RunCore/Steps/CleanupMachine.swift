// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Runs the cleanups of one list of steps when the list is left, one at a time and in reverse order.
///
/// ```
///     collecting ──the list ends──▶ waiting for doubts to be settled ──▶ cleanup of the last ──▶ … ──▶ over
/// ```
///
/// Nothing stops it, and a cleanup that does not succeed skips no other. It waits while a command of its list is in
/// doubt, because that command may still be running, or may itself need a cleanup.
///
/// If the list's ending leads to a rollback, the later steps of the list are undone before each cleanup.
struct CleanupMachine: Hashable, Sendable {
    private struct Current: Hashable, Sendable {
        let entry: UndoEntry
        var sequence: SequenceMachine
    }

    /// The prefix of the list's step keys.
    private let prefix: String
    /// Whether a failed cleanup fails a list that has completed, so that a loop does not go on to its next element.
    private let failsList: Bool
    /// The steps to clean up after, with the next one last.
    private var waiting: [UndoEntry] = []
    private var current: Current?
    /// The undos that precede the next cleanup.
    private var undoing: UndoMachine?
    private var hasUndone = false
    /// The list's ending, or `nil` while its steps are running.
    private var ending: SequenceMachine.Ending?

    init(of prefix: String, failsList: Bool) {
        self.prefix = prefix
        self.failsList = failsList
    }

    var hasBegun: Bool {
        self.ending != nil
    }

    var wakeAt: Instant? {
        self.current?.sequence.wakeAt ?? self.undoing?.wakeAt
    }

    func visit(_ body: (StepMachine) -> Void) {
        self.current?.sequence.visit(body)
        self.undoing?.visit(body)
    }

    mutating func add(_ entry: UndoEntry, _ context: RunContext) {
        var entry = entry
        entry.position = context.lastUndoPosition
        self.waiting.append(entry)
    }

    /// Returns the list's ending if all cleanups are over.
    mutating func begin(after ending: SequenceMachine.Ending, _ context: inout RunContext) -> SequenceMachine.Ending? {
        self.ending = ending
        return self.beginNext(&context)
    }

    mutating func make(_ move: RunbookMachine.Move, _ context: inout RunContext) -> SequenceMachine.Ending? {
        guard self.undoing == nil else {
            return self.advanceUndoing(move, &context) ? self.beginNext(&context) : nil
        }
        guard var current = self.current else {
            if case .handle(.settled(let key, let settlement, _)) = move {
                self.settle(key, settlement, &context)
            } else if case .resume = move {
                // Announce the wait again, as a step in doubt does.
                context.doubtsBeforeCleanup.removeAll(where: self.isOwn)
            }
            return self.beginNext(&context)
        }
        self.current = nil
        return self.advance(&current, move, &context) ? self.beginNext(&context) : nil
    }

    private mutating func beginNext(_ context: inout RunContext) -> SequenceMachine.Ending? {
        while let entry = self.waiting.last {
            guard !self.waitsForDoubts(&context) else {
                return nil
            }
            self.undoing = self.takeUndos(after: entry, &context)
            guard self.undoing == nil || self.advanceUndoing(.enter, &context) else {
                return nil
            }
            self.waiting.removeLast()
            guard entry.hasHappened else {
                continue
            }
            let sequence = SequenceMachine(region: entry.region, prefix: StepKey.cleanupPrefix, name: entry.key.text)
            var current = Current(entry: entry, sequence: sequence)
            guard self.advance(&current, .enter, &context) else {
                return nil
            }
        }
        return self.ending
    }

    /// Moves one cleanup, and returns whether it is over.
    private mutating func advance(
        _ current: inout Current,
        _ move: RunbookMachine.Move,
        _ context: inout RunContext
    ) -> Bool {
        // The cleanup sees the values that its step saw, and the results of later steps.
        var scope = Scope()
        current.entry.scopes.last.map { scope.takeOver($0) }
        let nodes = current.entry.targets.reversed().map { NodeValue.value(of: $0, in: context) }
        scope.variables.set("undone", to: .list(nodes), sealed: nil)
        let failure = (context.failedStep, context.reason)
        let ending = context.within(scope) { current.sequence.make(move, &$0) }
        (context.failedStep, context.reason) = failure
        guard let ending else {
            self.current = current
            return false
        }
        if case .failed(let key, let outcome, let why) = ending {
            let why = why.withoutTarget(of: context.iteration(of: current.entry.key) ?? "")
            let reason = "the cleanup of \(context.name(of: current.entry.key)) \(Self.words(for: outcome)): \(why)"
            context.undoneCleanup.append(current.entry.key)
            context.cleanupProblems[current.entry.key] = reason
            if self.failsList, self.ending == .completed {
                self.ending = .failed(key, .failed, reason: reason)
            }
        }
        return true
    }

    private static func words(for outcome: Outcome) -> String {
        switch outcome {
        case .refused: "was refused"
        case .timedOut: "timed out"
        case .inDoubt: "is in doubt"
        case .succeeded, .skipped, .failed, .cancelled: "failed"
        }
    }

    // MARK: Undos

    /// Passes an operator's cancel to the running undo; the cleanups still run.
    mutating func stopUndoing(_ context: inout RunContext) -> SequenceMachine.Ending? {
        self.undoing != nil && context.stopsRollback ? self.make(.cancel, &context) : nil
    }

    private func isLater(_ undo: UndoEntry, than cleanup: UndoEntry) -> Bool {
        undo.position > cleanup.position && undo.key.isIn(self.prefix)
    }

    private mutating func takeUndos(after cleanup: UndoEntry, _ context: inout RunContext) -> UndoMachine? {
        guard let ending = self.ending, context.rollbackCauses.includes(ending) else {
            return nil
        }
        if case .finished(let finish) = ending, finish.rollsBack, context.wasCancelled, !context.isRollingBack {
            return nil
        }
        let later = context.undoable.filter { self.isLater($0, than: cleanup) }
        guard let next = later.last, next.stopCause == nil else {
            return nil
        }
        context.undoable.removeAll { self.isLater($0, than: cleanup) }
        (context.hasBegunRollback, self.hasUndone) = (true, true)
        return UndoMachine(later, mayAsk: false)
    }

    /// Moves the undos, and returns whether they are over.
    private mutating func advanceUndoing(_ move: RunbookMachine.Move, _ context: inout RunContext) -> Bool {
        let failure = (context.failedStep, context.reason)
        defer { (context.failedStep, context.reason) = failure }
        guard let ending = self.undoing?.make(move, &context) else {
            return false
        }
        self.undoing = nil
        context.removeUndoEntries(under: "undo/\(self.prefix)")
        if case .stopped(let stop) = ending, !stop.left.isEmpty {
            // The runbook's own rollback stops at the same entry or leaves out the same ones, and reports it.
            context.undoable += stop.left
            context.undoable[context.undoable.count - 1].stopCause = stop.isLimited ? nil : stop.cause
        }
        return true
    }

    // MARK: Doubts

    private func isOwn(_ doubt: RunMachine.Doubt) -> Bool {
        doubt.step.withoutCleanup.isIn(self.prefix)
            || self.hasUndone && doubt.step.isIn("undo/\(self.prefix)")
    }

    private func waitsForDoubts(_ context: inout RunContext) -> Bool {
        let doubts = context.leftInDoubt.filter(self.isOwn)
        for doubt in doubts where !context.doubtsBeforeCleanup.contains(doubt) {
            context.doubtsBeforeCleanup.append(doubt)
            let reason =
                "the cleanup starts when an operator has checked whether the command took effect. To record that: "
            context.note(.inDoubt(doubt.step, doubt.target, reason: doubt.reason))
            context.note(
                .waiting(doubt.step, doubt.target, reason: reason + doubt.settleCommand(in: context.binding.run))
            )
        }
        return !doubts.isEmpty
    }

    private mutating func settle(_ key: StepKey, _ settlement: Settlement, _ context: inout RunContext) {
        for doubt in context.doubtsBeforeCleanup
        where self.isOwn(doubt) && doubt.step == key && (settlement.target == nil || settlement.target == doubt.target)
        {
            context.doubtsBeforeCleanup.removeAll { $0 == doubt }
            context.leave(key, on: doubt.target, inDoubt: nil)
            context.work?.value.settle(key, settlement)
            context.ledger.settle(key, on: doubt.target, happened: settlement.happened)
            context.invalidateFacts()
            let reason =
                "\(settlement.by) confirmed that the command \(settlement.happened ? "happened" : "did not happen"): "
                + settlement.because
            context.note(.targetEnded(key, doubt.target, settlement.happened ? .succeeded : .failed, reason: reason))
            if let index = self.waiting.firstIndex(where: { $0.key == key.firstAttempt }) {
                self.waiting[index].settle(on: doubt.target, happened: settlement.happened)
            }
            if let index = context.undoable.firstIndex(where: { $0.key == key.firstAttempt }) {
                context.undoable[index].settle(on: doubt.target, happened: settlement.happened)
                if !context.undoable[index].hasHappened, context.undoable[index].doubts.isEmpty {
                    context.undoable.remove(at: index)
                }
            }
        }
    }
}

// MARK: - Verifier support

extension CleanupMachine {
    func mix(
        into fingerprint: inout StateFingerprint,
        _ view: PlanRelevance,
        _ live: PlanRelevance.Live,
        _ context: RunContext
    ) {
        for entry in self.waiting {
            entry.mix(into: &fingerprint, view, live: live)
            if view.undoes {
                fingerprint.mix(UInt64(context.undoable.count { self.isLater($0, than: entry) }))
            }
        }
        fingerprint.mix(self.hasUndone)
        self.undoing?.mix(into: &fingerprint, view, context)
        fingerprint.mix(UInt64(self.waiting.count))
        switch self.ending {
        case nil: fingerprint.mix(0)
        case .completed: fingerprint.mix(1)
        case .cancelled: fingerprint.mix(2)
        case .finished(let finish):
            fingerprint.mix(finish.rollsBack)
            fingerprint.mix("finished \(finish.outcome.rawValue) \(view.readsReason ? finish.reason : "")")
        case .failed(let key, let outcome, let reason):
            fingerprint.mix("failed \(outcome.rawValue) \(view.readsReason ? "\(key) \(reason)" : "")")
        }
        if let current = self.current {
            current.entry.mix(into: &fingerprint, view, live: live)
            current.sequence.mix(into: &fingerprint, view, context, isOutermost: false)
        }
    }
}

extension RunContext {
    func mixCleanup(into fingerprint: inout StateFingerprint, _ view: PlanRelevance) {
        guard view.cleansUp else {
            return
        }
        for key in self.undoneCleanup {
            fingerprint.mix(key.text)
        }
        for doubt in self.leftInDoubt {
            fingerprint.mix("\(doubt.step) on \(doubt.target?.text ?? "")")
        }
    }
}
