// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// A completed action whose step has an undo or a cleanup.
struct UndoEntry: Hashable, Sendable {
    struct Doubt: Hashable, Sendable {
        let target: NodeName?
        let problem: String

        var text: String { "\(self.target?.text ?? "here"): \(self.problem)" }
    }

    /// The step that did it.
    let key: StepKey
    let region: RegionID
    /// The scopes that were visible when the step ended, with the later steps that an undo reads.
    var scopes: [Scope]
    /// The nodes on which it ran, in step order.
    ///
    /// Empty for an action without targets.
    var targets: [NodeName]
    /// The targets on which its outcome is in doubt.
    var doubts: [Doubt]
    /// Whether it certainly ran on at least one target.
    var hasHappened: Bool
    /// For a call, the reason that its runbook could not undo everything.
    ///
    /// Earlier steps are then not undone.
    var obstacle: String?
    /// The reason that the rollback has already stopped at this entry, which is then not attempted again.
    var stopCause: String?
    /// The number of an undo in the order of execution; a cleanup has that of the last undo before it.
    var position = 0
    /// Whether it covers all nodes of its step, and not only its `targets`.
    var isWhole = true
}

/// Undoes completed actions one at a time, in reverse order.
///
/// ```
///     enter ──▶ undo of the last ──▶ undo of the one before … ──▶ completed
///                  │ it failed, or it is in doubt what there is to undo
///                  └─────────────────────────────────────────▶ stopped
/// ```
///
/// Each undo is a regular step with receipts, verification and retries. After one fails, nothing further is undone,
/// because earlier actions may depend on it and an operator must intervene. The exception is a ``Withholding``, which
/// leaves out only the undos of its node. If an irreversible step is the reason, the machine asks about those last.
struct UndoMachine: Hashable, Sendable {
    enum Ending: Hashable, Sendable {
        case completed
        case stopped(Stop)
    }

    struct Stop: Hashable, Sendable {
        let cause: String
        /// The entries that were not undone, in execution order.
        let left: [UndoEntry]
        /// Whether only the undos of withheld nodes are left, so that an outer rollback goes on.
        var isLimited = false

        private static let namedLimit = 4

        func reason(_ context: RunContext) -> String {
            let names = self.left.reversed().map { context.leftoverName(of: $0.key) }
            // The summary names them all, by node.
            let rest = names.count > Self.namedLimit ? names.count.counted("step") : names.joined(separator: ", ")
            return "the rollback did not finish: \(self.cause)\(rest.isEmpty ? "" : "; not undone: \(rest)")"
        }
    }

    private struct Current: Hashable, Sendable {
        let entry: UndoEntry
        var sequence: SequenceMachine
    }

    /// The entries to undo, with the next one last.
    private var waiting: [UndoEntry]
    private var current: Current?
    /// The entries that were left out, in execution order.
    private var withheld: [UndoEntry] = []
    /// Whether it is the rollback of a runbook; one between cleanups leaves its question to that.
    private let mayAsk: Bool
    private var isAsking = false
    private var isCancelling = false

    init(_ entries: [UndoEntry], mayAsk: Bool) {
        (self.waiting, self.mayAsk) = (entries, mayAsk)
    }

    mutating func make(_ move: RunbookMachine.Move, _ context: inout RunContext) -> Ending? {
        switch move {
        case .enter: return self.beginNext(&context)
        case .cancel: self.isCancelling = true
        case .resume(let isOverdue): self.isCancelling = self.isCancelling || isOverdue
        case .handle(.continued) where self.isAsking && !self.isCancelling: return self.takeAnswer(&context)
        case .handle: break
        }
        guard var current = self.current else {
            return self.isCancelling ? self.stopped("the run was cancelled") : nil
        }
        self.current = nil
        let ending = Self.inside(current.entry, &context) { current.sequence.make(move, &$0) }
        guard let ending else {
            self.current = current
            return nil
        }
        return self.end(current.entry, ending, &context)
    }

    mutating func markCancelling(_ context: RunContext) {
        self.isCancelling = true
        self.current?.sequence.markCancelling(context)
    }

    var wakeAt: Instant? {
        self.current?.sequence.wakeAt
    }

    func visit(_ body: (StepMachine) -> Void) {
        self.current?.sequence.visit(body)
    }

    private mutating func beginNext(_ context: inout RunContext) -> Ending? {
        while var entry = self.waiting.popLast() {
            if let cause = entry.stopCause {
                return self.stopped(cause, before: entry)
            }
            if let obstacle = entry.obstacle {
                return self.stopped("\(entry.key) is half undone (\(obstacle))", before: entry)
            }
            guard entry.hasHappened else {
                return self.stopped(self.doubt(of: entry, &context), before: entry)
            }
            let (due, left) = context.withhold(from: entry, before: self.waiting)
            self.withheld.insert(contentsOf: [left].compactMap { $0 }, at: 0)
            guard let due else { continue }
            entry = due
            var sequence = SequenceMachine(region: entry.region, prefix: StepKey.undoPrefix, name: entry.key.text)
            let ending = Self.inside(entry, &context) { sequence.make(.enter, &$0) }
            guard let ending else {
                self.current = Current(entry: entry, sequence: sequence)
                return nil
            }
            if let stopped = self.judge(entry, ending, &context) {
                return stopped
            }
        }
        guard !self.withheld.isEmpty else {
            return .completed
        }
        let (reason, isQuestion) = context.reason(forWithholding: self.withheld)
        guard isQuestion, self.mayAsk, context.hasOperator, !context.changes.consent.isUnanswered else {
            return .stopped(Stop(cause: reason, left: self.withheld, isLimited: true))
        }
        let advice = "Lift it anyway? Without an answer within \(UndoConsent.answerTime), the run escalates"
        var question = Pause(.question, reason: "\(reason). \(advice)")
        (question.offersSkip, question.expiresAt) = (true, context.now + UndoConsent.answerTime)
        self.isAsking = true
        context.add(question)
        return nil
    }

    private mutating func takeAnswer(_ context: inout RunContext) -> Ending? {
        self.isAsking = false
        if context.endedPause?.value.answer == .resume {
            context.waiveBarriers(of: self.withheld)
            (self.waiting, self.withheld) = (self.withheld, [])
        } else {
            context.changes.consent.isUnanswered = true
        }
        return self.beginNext(&context)
    }

    private mutating func end(
        _ entry: UndoEntry,
        _ ending: SequenceMachine.Ending,
        _ context: inout RunContext
    ) -> Ending? {
        self.judge(entry, ending, &context) ?? self.beginNext(&context)
    }

    /// Checks whether the undo must stop at this entry.
    private mutating func judge(
        _ entry: UndoEntry,
        _ ending: SequenceMachine.Ending,
        _ context: inout RunContext
    ) -> Ending? {
        switch ending {
        case .completed, .finished:
            guard entry.doubts.isEmpty else {
                return self.stopped(self.doubt(of: entry, &context), before: entry)
            }
            return self.isCancelling ? self.stopped("the run was cancelled") : nil
        case .failed(let key, let outcome, let reason):
            let why = outcome == .failed ? reason : "\(outcome.rawValue): \(reason)"
            let name = context.leftoverName(of: key)
            guard !self.isCancelling, outcome != .inDoubt, let left = context.giveUp(entry, because: "\(name): \(why)")
            else {
                return self.stopped("\(name): \(why)", before: entry)
            }
            self.withheld.insert(left, at: 0)
            return nil
        case .cancelled: return self.stopped("the run was cancelled", before: entry)
        }
    }

    private func doubt(of entry: UndoEntry, _ context: inout RunContext) -> String {
        let doubts = entry.doubts.map(\.text).joined(separator: "; ")
        let reason = "it is in doubt whether \(context.name(of: entry.key)) happened: \(doubts)"
        context.note(.halted(entry.key, reason: reason))
        return reason
    }

    private func stopped(_ reason: String, before entry: UndoEntry? = nil) -> Ending {
        .stopped(Stop(cause: reason, left: self.waiting + (entry.map { [$0] } ?? []) + self.withheld))
    }

    /// Runs `body` with the undone step's scopes, and with its affected nodes in `undone`, in reverse order.
    private static func inside<Result>(
        _ entry: UndoEntry,
        _ context: inout RunContext,
        _ body: (inout RunContext) -> Result
    ) -> Result {
        let around = (context.scopes, context.rollbackCauses)
        defer { (context.scopes, context.rollbackCauses) = around }
        (context.scopes, context.rollbackCauses) = (entry.scopes, [])
        let outer = context.changes.undoing
        context.changes.undoing = entry.key
        defer { context.changes.undoing = outer }
        let nodes = entry.targets.reversed().map { NodeValue.value(of: $0, in: context) }
        return context.within(Scope(variables: ["undone": .list(nodes)]), body)
    }
}

extension RunContext {
    mutating func addUndo(_ entry: UndoEntry) {
        self.lastUndoPosition += 1
        self.undoable.append(entry)
        self.undoable[self.undoable.count - 1].position = self.lastUndoPosition
    }

    /// Lets the undos of the earlier steps in and inside a list see the first result of one of its later steps.
    mutating func show(_ record: StepRecord, toUndosIn list: String) {
        let depth = self.scopes.count - 1
        for (index, undo) in self.undoable.enumerated()
        where undo.key.isIn(list) && undo.scopes.indices.contains(depth)
            && undo.scopes[depth].record(of: record.name) == nil
        {
            self.undoable[index].scopes[depth].keep(record, isFirst: true)
        }
    }

    /// Removes the undo entries of the steps whose keys have this prefix.
    mutating func removeUndoEntries(under prefix: @autoclosure () -> String) {
        if !self.undoable.isEmpty {
            self.undoable.removeAll { [prefix = prefix()] in $0.key.isIn(prefix) }
        }
    }
}

extension UndoEntry {
    /// Applies an operator's finding about a target that was in doubt.
    mutating func settle(on target: NodeName?, happened: Bool) {
        self.doubts.removeAll { $0.target == target }
        self.hasHappened = self.hasHappened || happened
        if happened, let target, !self.targets.contains(target) {
            self.targets.append(target)
        }
    }

    init(halfUndone call: StepKey, _ region: RegionID, because reason: String) {
        self.init(key: call, region: region, scopes: [], targets: [], doubts: [], hasHappened: false, obstacle: reason)
    }

    /// Returns `nil` if the step certainly took no effect; it counts as having done so on the targets in `also`.
    init?(_ done: StepCompletion, of key: StepKey, _ region: RegionID, scopes: [Scope], also: [NodeName?] = []) {
        var targets: [NodeName] = []
        var doubts: [Doubt] = []
        var hasHappened = done.runOutcome == .succeeded
        for (index, value) in done.results.enumerated() {
            guard case .record(let result) = value else { continue }
            let target = result["target"].flatMap { NodeValue.name(in: $0) }
            if result["succeeded"] == .bool(true) || done.unverified.contains(index) || also.contains(target) {
                hasHappened = true
                targets += target.map { [$0] } ?? []
            } else if result["outcome"] == .string(Outcome.inDoubt.rawValue) {
                let problem = if case .string(let text) = result["problem"] { text } else { "" }
                doubts.append(Doubt(target: target, problem: problem))
            }
        }
        guard hasHappened || !doubts.isEmpty else {
            return nil
        }
        self.init(key: key, region: region, scopes: scopes, targets: targets, doubts: doubts, hasHappened: hasHappened)
    }
}

// MARK: - Verifier support

extension UndoEntry {
    func mix(into fingerprint: inout StateFingerprint, _ view: PlanRelevance, live: PlanRelevance.Live? = nil) {
        fingerprint.mix(self.key.text)
        for target in self.targets {
            fingerprint.mix(target.text)
        }
        fingerprint.mix(UInt64(self.targets.count) << 2 | (self.doubts.isEmpty ? 2 : 0) | (self.hasHappened ? 1 : 0))
        if let cause = self.stopCause {
            fingerprint.mix(view.readsReason ? cause : "stopped")
        }
        for scope in self.scopes {
            scope.mix(into: &fingerprint, live: live ?? view.liveInCleanup)
        }
    }
}

extension RunContext {
    func mixUndoable(into fingerprint: inout StateFingerprint, _ view: PlanRelevance) {
        guard view.undoes else {
            return
        }
        for entry in self.undoable {
            entry.mix(into: &fingerprint, view)
        }
        fingerprint.mix(UInt64(self.undoable.count))
        self.ledger.mixWork(into: &fingerprint)
    }
}

extension UndoMachine {
    func mix(into fingerprint: inout StateFingerprint, _ view: PlanRelevance, _ context: RunContext) {
        for entry in self.waiting {
            entry.mix(into: &fingerprint, view)
        }
        fingerprint.mix(UInt64(self.waiting.count))
        fingerprint.mix(self.isCancelling)
        for entry in self.withheld {
            entry.mix(into: &fingerprint, view)
        }
        if let current = self.current {
            current.entry.mix(into: &fingerprint, view)
            current.sequence.mix(into: &fingerprint, view, context, isOutermost: true)
        }
    }
}
