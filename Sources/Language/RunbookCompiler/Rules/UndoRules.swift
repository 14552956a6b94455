// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Warns about each ending that bypasses `on_failure` after a change: its rollback, or its steps.
struct UndoRules {
    private let plan: Plan
    private let lists: [RegionID: RuleRegion]
    /// The steps of `on_failure`, without a `finish`, which only words the ending.
    private let handler: [PlanState]
    private var found: [Diagnostic] = []
    /// The offsets of the reported endings, because many steps share a default.
    private var reported: Set<Int> = []

    static func check(_ rules: LintRules, lists: [RegionID: RuleRegion]) -> [Diagnostic] {
        guard rules.syntax.onFailure != nil else {
            return []
        }
        var search = Self(plan: rules.plan, lists: lists)
        let exposed = search.check(Plan.main, after: nil)
        let canFail = exposed.contains { state in
            (state.failureDestinations + state.normalDestinations).contains(.fail)
                || rules.plan.holds(in: state) { $0.rollsBack == true }
        }
        guard rules.plan.undoesOnFailure == true, let key = rules.syntax.onFailure?.undoKey, search.found.isEmpty,
            !exposed.isEmpty, !canFail
        else {
            return search.found
        }
        return [
            .advice(
                Code(471),
                "no failed step reaches this undo, because every failure after a change has a route",
                at: key,
                help: "write 'if_failed: fail' on the steps whose failure must roll the run back"
            )
        ]
    }

    private init(plan: Plan, lists: [RegionID: RuleRegion]) {
        self.plan = plan
        self.lists = lists
        self.handler = plan.onFailure.map { plan[$0].states.filter { $0.action.verb != "finish" } } ?? []
    }

    /// Whether `on_failure` changes something, as opposed to only reporting the failure.
    private var repairs: Bool {
        self.plan.undoesOnFailure == true || self.handler.contains { self.plan.holds(in: $0, \.makesChange) }
    }

    private func needsHandler(after state: PlanState) -> Bool {
        self.plan.undoesOnFailure == true && state.undo != nil || !self.handler.isEmpty && state.makesChange
    }

    /// Checks a list that may start after a change, and returns its states at which `on_failure` may be due.
    @discardableResult
    private mutating func check(_ id: RegionID, after earlier: StepName?) -> [PlanState] {
        guard let list = self.lists[id], !list.states.isEmpty else {
            return []
        }
        var due = list.states.map { self.plan.holds(in: $0, self.needsHandler) ? $0.step : earlier }
        var waiting = due.indices.filter { due[$0] != nil }
        while let index = waiting.popLast() {
            list.states[index].eachDestination { next in
                if due[next] == nil {
                    due[next] = due[index]
                    waiting.append(next)
                }
            }
        }
        // A rollback does not pass this step without asking, so escalating from there on is as good.
        let last = self.plan.undoesOnFailure == true ? list.states.firstIndex(where: self.plan.endsRollback) : nil
        for (index, state) in list.states.enumerated().prefix(last ?? .max) {
            guard let change = due[index] else { continue }
            self.checkEndings(at: index, of: list, after: change)
            switch state.action {
            case .forEach, .parallel:
                for region in state.action.regions {
                    self.check(region, after: change)
                }
            // A `finish` in a called runbook only ends the call.
            default: break
            }
        }
        return due.indices.filter { due[$0] != nil }.map { list.states[$0] }
    }

    private mutating func checkEndings(at index: Int, of list: RuleRegion, after change: StepName) {
        let (state, step) = (list.states[index], list.steps[index])
        func escalates(_ destination: Destination?) -> Bool {
            if case .state(let next)? = destination { list.states[next].origin == .implied } else { false }
        }
        // Without a step to undo, neither the rollback nor the steps after it start.
        var hasUndo: Bool {
            self.plan.states.contains { $0.state.step == change && self.plan.holds(in: $0.state) { $0.undo != nil } }
        }
        func report(_ ending: String, at span: SourceSpan, fix: String) {
            guard self.reported.insert(span.start.offset).inserted else { return }
            self.found.append(
                .advice(
                    Code(471),
                    "\(ending) ends the run without \(self.handler.isEmpty ? "the undo of" : "'on_failure', after the change by") '\(change)'",
                    at: span,
                    help: "only a failure starts 'on_failure': \(fix); a 'finish' in 'on_failure' can then escalate"
                )
            )
        }
        // A rollback would stop at a step in doubt that has an undo.
        for route in step.routes
        where escalates(state.routes.destination(of: route.outcome))
            && (route.outcome != .inDoubt || state.undo == nil && self.plan.undoesOnFailure == true)
        {
            report("this escalation", at: route.key, fix: "write '\(route.keyName): fail'")
        }
        if case .finish = state.action {
            if state.origin != .implied, !state.endsWell, self.repairs, state.rollsBack != true || !hasUndo {
                report(
                    "this 'finish'",
                    at: step.name.span,
                    fix: "replace it with '- { ensure: \"false\", else: fail }'"
                )
            }
        } else if case .choose(let action) = state.action, case .choose(let syntax) = step.verb {
            let mayBeUnknown = action.branches.contains {
                !$0.when.cel.freeNames.allSatisfy(["parameters", "settings"].contains)
            }
            if action.form == .ensure, action.rollsBack != true || !hasUndo, escalates(action.otherwise) {
                report("a false 'ensure'", at: step.verbSpan, fix: "write 'else: fail' and 'if_unknown: fail'")
            }
            if mayBeUnknown, escalates(action.ifUnknown), let span = syntax.ifUnknown?.span {
                report("an unknown condition", at: span, fix: "write 'if_unknown: fail'")
            }
        } else if escalates(state.routes.succeeded) {
            report("the escalation after this step", at: step.name.span, fix: "move the route's steps to 'on_failure'")
        }
    }
}

extension Plan {
    /// Whether a step promotes, wipes or moves data without an undo, in a runbook that stops or fences a node.
    func endsRollback(at state: PlanState) -> Bool {
        state.undo == nil && [.promotes, .wipes, .movesData].contains(state.action.effect)
            && self.states.contains { [.stops, .fences].contains($0.state.action.effect) }
    }
}
