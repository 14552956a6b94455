// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Warns about each ending that bypasses the rollback of a runbook with `on_failure: undo`.
struct UndoRules {
    private let plan: Plan
    private let lists: [RegionID: RuleRegion]
    private var found: [Diagnostic] = []
    /// The offsets of the reported endings, because many steps share a default.
    private var reported: Set<Int> = []

    static func check(_ rules: LintRules, lists: [RegionID: RuleRegion]) -> [Diagnostic] {
        guard rules.plan.undoesOnFailure == true, let key = rules.syntax.onFailure?.undoKey else {
            return []
        }
        var search = Self(plan: rules.plan, lists: lists)
        let exposed = search.check(Plan.main, after: nil)
        let canFail = exposed.contains { ($0.failureDestinations + $0.normalDestinations).contains(.fail) }
        guard search.found.isEmpty, !exposed.isEmpty, !canFail else {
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
    }

    /// Checks a list that may start after a step with an undo, and returns its states at which an undo may be due.
    @discardableResult
    private mutating func check(_ id: RegionID, after earlier: StepName?) -> [PlanState] {
        guard let list = self.lists[id], !list.states.isEmpty else {
            return []
        }
        var due = list.states.map { self.plan.holds(in: $0) { $0.undo != nil } ? $0.step : earlier }
        var waiting = due.indices.filter { due[$0] != nil }
        while let index = waiting.popLast() {
            list.states[index].eachDestination { next in
                if due[next] == nil {
                    due[next] = due[index]
                    waiting.append(next)
                }
            }
        }
        for (index, state) in list.states.enumerated() {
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
        func report(_ ending: String, at span: SourceSpan, fix: String) {
            guard self.reported.insert(span.start.offset).inserted else { return }
            self.found.append(
                .advice(
                    Code(471),
                    "\(ending) ends the run without the undo of '\(change)'",
                    at: span,
                    help: "only a failure starts the rollback: \(fix); a 'finish' in 'on_failure' can then escalate"
                )
            )
        }
        // A rollback would stop at a step in doubt that has an undo.
        for route in step.routes
        where escalates(state.routes.destination(of: route.outcome)) && (route.outcome != .inDoubt || state.undo == nil)
        {
            report("this escalation", at: route.key, fix: "write 'fail' instead")
        }
        if case .finish = state.action {
            if state.origin != .implied, !state.endsWell {
                report("this 'finish'", at: step.name.span, fix: "let a step fail, or use 'ensure' with 'else: fail'")
            }
        } else if case .choose(let action) = state.action, case .choose(let syntax) = step.verb {
            let mayBeUnknown = action.branches.contains {
                !$0.when.cel.freeNames.allSatisfy(["parameters", "settings"].contains)
            }
            if action.form == .ensure, escalates(action.otherwise) {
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
