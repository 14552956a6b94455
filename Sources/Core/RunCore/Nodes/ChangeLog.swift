// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The progress of a run's lists and rollbacks; the work on each node is in its ``NodeRecord``.
struct ChangeLog: Hashable, Sendable {
    /// For each list in which a step has not succeeded, whether changes or checks were left; by the list's prefix.
    fileprivate(set) var isCutShort: [Substring: Bool] = [:]
    /// The step whose undo is being handled.
    var undoing: StepKey?
    var hasRolledBack = false
    /// The outcomes of the steps that their runbooks declare as `rollback`, by key.
    fileprivate var rollback: [String: Outcome] = [:]
    /// The prefixes of the runbooks whose declared rollback is complete; that of the run's own is empty.
    private(set) var rolledBack: [String] = []
    /// The latest gate that an approver has denied, which is a decision and no failure.
    fileprivate var denied: StepKey?
    var consent = UndoConsent()
    var promotions: [IrreversibleChange] = []
    /// The undos and cleanups that have run on a node of their step, and so do not cover its other nodes.
    fileprivate var reversalsByNode: Set<StepKey> = []

    /// Counts a runbook as rolled back if each declared step has succeeded or was not needed, and at least one has run.
    mutating func endEarly(runbookAt prefix: String, declaring steps: [String]?) {
        let outcomes = (steps ?? []).map {
            self.rollback["\(prefix)finally/\($0)"] ?? self.rollback["\(prefix)on_failure/\($0)"]
        }
        if outcomes.contains(.succeeded), outcomes.allSatisfy({ $0 == .succeeded || $0 == .skipped }) {
            self.rolledBack.append(prefix)
        }
    }

    /// Whether a complete declared rollback covers the step.
    func isRolledBack(_ step: StepKey) -> Bool {
        self.rolledBack.contains(where: step.isIn)
    }

    fileprivate func hasDenial(inside step: StepKey) -> Bool {
        if let denied = self.denied { denied.isPart(of: step) } else { false }
    }
}

extension RunContext {
    /// Returns the nodes to which a step's work on a target belongs.
    ///
    /// A drain belongs to the drained node, and a local command to the element of its loop, or else to `nil`.
    func owners(of step: StepMachine, on target: NodeName?) -> [NodeName?] {
        if let traffic = self.traffic(of: step.planned.state, on: target), traffic != Action.Traffic() {
            return traffic.drained + traffic.returned
        }
        if let node = target ?? self.scopes.compactMap(\.element).last {
            return [node]
        }
        return [self.iteration(of: step.key).map { NodeName($0) }]
    }

    /// Records a lane that has ended, or that its step has not reached.
    mutating func log(_ lane: TargetCommandMachine, of step: StepMachine) {
        guard self.logsChanges else {
            return
        }
        let (key, visit) = (step.key.firstAttempt, step.key.firstVisit)
        for node in self.owners(of: step, on: lane.target) {
            self.ledger[workOn: node].failures.removeAll { $0.firstVisit == visit }
            self.ledger[workOn: node].untried.removeAll { $0.firstVisit == visit }
            switch lane.outcome {
            case .succeeded, .skipped: break
            case .failed, .timedOut, .inDoubt: self.ledger[workOn: node].failures.append(key)
            case .refused, .cancelled, nil: self.ledger[workOn: node].untried.append(key)
            }
            if step.planned.isMutating, lane.mayHaveRun || lane.wasDone {
                self.logChange(by: lane, of: step, on: node)
                self.logService(after: lane, of: step, on: node)
                self.addBarriers(of: step, on: lane.target, for: node)
            }
        }
    }

    private mutating func logChange(by lane: TargetCommandMachine, of step: StepMachine, on node: NodeName?) {
        if let (reversed, state) = self.reversal(by: step) {
            if lane.outcome == .succeeded, self.ledger[workOn: node].reverse(reversed, as: state) {
                self.changes.reversalsByNode.insert(step.key)
            }
        } else if step.key.isFailureHandling {
            if step.key.parts.contains(where: { $0.text == "on_failure" }), lane.kind(of: step) != .transient {
                self.ledger[workOn: node].onFailureChanges.append(step.key)
            }
        } else if self.changes.undoing == nil, !step.key.isIn(StepKey.cleanupPrefix) {
            var entry = NodeRecord.Work.Entry(key: step.key.firstAttempt, kind: lane.kind(of: step), state: lane.state)
            entry.absences = self.certainAbsences(of: node).filter { $0.step.firstAttempt != entry.key }
            self.ledger[workOn: node].entries.append(entry)
        }
    }

    private mutating func logService(after lane: TargetCommandMachine, of step: StepMachine, on node: NodeName?) {
        let (state, undoing) = (step.planned.state, self.changes.undoing)
        let (effect, reloads) = (state.action.effect, state.reloads)
        if lane.state == .done, reloads || effect == .stops {
            self.ledger[workOn: node].unload(step.planned.service)
        }
        if reloads || effect == .starts && lane.state != .failed {
            self.ledger[workOn: node].load(step.planned.service, undoing: undoing)
        }
        let moves: [(kind: Absence.Kind, begins: Bool, ends: Bool)] = [
            (.stop, effect == .stops, effect == .starts || effect == .restarts),
            (.drain, state.drains != nil, state.returns != nil),
        ]
        for move in moves {
            if move.begins, lane.outcome == .succeeded {
                self.ledger[workOn: node].doubtful.remove(move.kind)
            } else if move.ends, lane.outcome != .succeeded, lane.state != .failed {
                self.ledger[workOn: node].doubtful.insert(move.kind)
            }
        }
    }

    /// Returns the step that an undo or a cleanup reverses.
    private func reversal(by step: StepMachine) -> (StepKey, NodeRecord.Work.Entry.State)? {
        switch self.plan[step.state.region].role {
        case .undo: self.changes.undoing.map { ($0, .undone) }
        case .cleanup: (step.key.withoutCleanup, .cleanedUp)
        case .main, .loop, .branch, .called, .onFailure, .finally: nil
        }
    }

    /// Records the end of a step; `isLast` means that its list is being cancelled.
    mutating func log(_ done: StepCompletion, of step: StepMachine, isLast: Bool) {
        guard self.logsChanges else {
            return
        }
        if let (reversed, state) = self.reversal(by: step) {
            if done.outcome == .succeeded, !self.changes.reversalsByNode.contains(step.key) {
                for (node, _) in self.ledger.work {
                    self.ledger[workOn: node].reverse(reversed, as: state)
                }
            }
            return
        }
        let (state, plan) = (step.planned.state, self.plan)
        if let declared = self.frame?.value.rollback ?? plan.assumptions?.rollback, declared.contains(state.step.text) {
            self.changes.rollback[step.key.list + state.step.text] = done.outcome
        }
        let hasFailed =
            done.outcome != .succeeded && done.outcome != .skipped
            && !state.isExpectedTimeout(done.outcome)
        if done.outcome == .refused, state.action.verb == "approve", let reason = done.reason,
            reason.hasPrefix(Gate.denialLead),
            state.routes.destination(of: .refused) != state.routes.succeeded
        {
            self.changes.denied = step.key
        }
        let isDenial = self.changes.hasDenial(inside: step.key)
        let isIgnored = (done.next ?? state.routes.destination(of: done.outcome)) == state.routes.succeeded
        let isFirstStop = (done.finish?.outcome ?? .succeeded).isEarly && self.changes.isCutShort[step.key.list] == nil
        if isLast || isFirstStop || hasFailed && !isIgnored {
            let later = plan[step.state.region].states.dropFirst(step.state.index + 1)
            self.changes.isCutShort[step.key.list] =
                !plan.changesSomething(in: state) && !isDenial || later.contains { plan.changesSomething(in: $0) }
        }
        // A probe or a wait with a route of its own is a decision, and a lost notice is reported elsewhere.
        // So is a call outside a loop that has changed nothing.
        let isDecision =
            hasFailed && !isIgnored && step.planned.verb == "call" && step.key.iteration == nil
            && !self.ledger.work.contains { $0.work.entries.contains { $0.isPart(of: step.key) } }
        let isWork = state.action.acting != nil || !state.action.regions.isEmpty && !isDecision
        let endsIteration = step.key.iteration != nil && state.routes.destination(of: done.outcome) == .fail
        guard hasFailed, done.outcome != .cancelled, !isDenial,
            isWork || endsIteration || isIgnored && ["probe", "wait"].contains(step.planned.verb),
            state.action.acting == nil || done.results.isEmpty,
            !self.ledger.work.contains(where: { $0.work.failures.contains { $0.isPart(of: step.key) } })
        else {
            return
        }
        for node in self.owners(of: step, on: nil) {
            self.ledger[workOn: node].failures.append(step.key)
        }
    }

    /// Records that a list has reached its end, whatever has failed on the way.
    mutating func logCompletion(ofList prefix: String) {
        if !self.changes.isCutShort.isEmpty {
            self.changes.isCutShort[prefix[...]] = nil
        }
    }

    /// Records an element that its loop has not finished, or that the earlier run of a retry has.
    mutating func log(element: CELValue, of loop: StepMachine, isDone: Bool) {
        guard self.logsChanges, let node = NodeValue.nodeName(of: element),
            self.plan.changesSomething(in: loop.planned.state)
        else {
            return
        }
        if isDone {
            self.ledger[workOn: node].entries.append(.init(key: loop.key, kind: .other, state: .done))
        } else if !self.changes.hasDenial(inside: loop.key)
            || !self.ledger[workOn: node].entries.contains(where: { $0.isPart(of: loop.key) })
        {
            // An iteration that a denial has ended is unfinished only if its list was cut short.
            self.ledger[workOn: node].untried.append(loop.key)
        }
    }
}

extension TargetCommandMachine {
    fileprivate var state: NodeRecord.Work.Entry.State {
        switch self.outcome {
        case .succeeded: .done
        case _ where self.wasDone: .done
        case .inDoubt: .inDoubt
        case .cancelled, .timedOut: .interrupted
        case .failed, .refused, .skipped, nil: .failed
        }
    }

    fileprivate func kind(of step: StepMachine) -> NodeRecord.Work.Entry.Kind {
        let state = step.planned.state
        if state.action.file != nil {
            return (self.report?.value.standardOutput ?? "").contains("changed=false") ? .other : .file
        }
        if state.isSafeInService || state.action.effect == .stops || state.reloads {
            return .transient
        }
        return state.action.effect == .changes && self.target != nil ? .content : .other
    }
}
