// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Warns about a rollback that would lack the stop, the drain or the restart that its change had.
///
/// It reads the steps in their written order, and reports those of a called runbook at the call.
struct RollbackRules {
    private enum Precaution: String {
        case stop
        case drain
    }

    private let plan: Plan
    private let lists: [RegionID: RuleRegion]
    /// The stop and the drain that are in force, with the steps inside them that have an undo.
    private var open: [Precaution: [StepName]] = [:]
    /// The last `file` step that no reload has followed.
    private var written: StepName?
    /// Whether an earlier promotion or move has no undo, so that a restored file would point at the stopped node.
    private var isPastNoReturn = false
    private var found: [Diagnostic] = []

    static func check(_ plan: Plan, lists: [RegionID: RuleRegion]) -> [Diagnostic] {
        guard plan.undoesOnFailure == true || lists.values.contains(where: { !$0.undoable.isEmpty }) else {
            return []
        }
        var search = Self(plan: plan, lists: lists)
        search.check(Plan.main, calledAt: nil)
        return search.found
    }

    private init(plan: Plan, lists: [RegionID: RuleRegion]) {
        self.plan = plan
        self.lists = lists
    }

    private mutating func check(_ id: RegionID, calledAt call: SourceSpan?) {
        var cleanups: [(state: PlanState, span: SourceSpan)] = []
        for (index, state) in self.plan[id].states.enumerated() {
            guard let span = call ?? self.lists[id]?.steps[index].name.span else { continue }
            switch state.action {
            case .forEach, .parallel:
                for region in state.action.regions {
                    self.check(region, calledAt: call)
                }
            case .call(let action) where state.undo == nil: self.check(action.regions.main, calledAt: span)
            default: self.check(state, at: span)
            }
            if let cleanup = self.plan.cleanup(of: state) {
                cleanups.append((cleanup, span))
            }
        }
        // The cleanups of the main list are still pending when a rollback begins.
        for (state, span) in cleanups where id != Plan.main {
            self.checkReturn(by: state, at: span, fix: "turn the cleanup into an 'undo', and end with a step that has")
        }
    }

    private mutating func check(_ state: PlanState, at span: SourceSpan) {
        self.checkReturn(by: state, at: span, fix: "give this step")
        if let undo = state.undo, !self.plan[undo].states.allSatisfy(\.isSafeInService) {
            self.open = self.open.mapValues { $0.isEmpty ? [state.step] : $0 }
        }
        if state.drains != nil {
            self.open[.drain, default: []] += []
        }
        if state.action.effect == .stops {
            self.open[.stop, default: []] += []
        }
        self.isPastNoReturn = self.isPastNoReturn || state.action.effect != .wipes && self.plan.endsRollback(at: state)
        if state.action.file == .write, !self.isPastNoReturn {
            self.written = state.step
        } else if self.written != nil, state.reloads, let file = self.written.take(), state.undo == nil,
            !self.reloadsAfterRollback
        {
            self.report(
                "a rollback restores the file of '\(file)', but the service keeps the version that this step loads",
                at: span,
                fix: "repeat this command as its undo, such as 'undo: { run: { service: NAME, do: restart } }'"
            )
        }
    }

    private mutating func checkReturn(by state: PlanState, at span: SourceSpan, fix: String) {
        let starts = state.action.effect == .starts || state.action.effect == .restarts
        for (precaution, isEnded) in [(Precaution.stop, starts), (.drain, state.returns != nil)] where isEnded {
            if let change = self.open.removeValue(forKey: precaution)?.first, state.undo == nil {
                self.report(
                    "a later rollback cannot undo '\(change)' without asking, because its \(precaution) has ended",
                    at: span,
                    fix: "\(fix) an 'undo' that \(precaution)s the node again"
                )
            }
        }
    }

    private var reloadsAfterRollback: Bool {
        [self.plan.onFailure, self.plan.finally].compactMap { $0 }.flatMap { self.plan[$0].states }
            .contains { self.plan.holds(in: $0, \.reloads) }
    }

    private mutating func report(_ message: String, at span: SourceSpan, fix: String) {
        let help = "\(fix); 'selfheal explain RB0499' shows a deployment that rolls back node by node"
        self.found.append(.advice(Code(499), message, at: span, help: help))
    }
}
