// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Checks the control flow for unreachable steps, unbounded loops and actions on possibly unknown facts.
extension RunbookCompiler {
    /// Checks a region's flow, and sets the visit bound of each step that another step's `max_visits` repeats.
    mutating func checkFlow(_ states: inout [PlanState], _ steps: [StepSyntax], _ graph: StateGraph) {
        guard !states.isEmpty else {
            return
        }
        let reached = graph.reachable(from: 0)
        if !reached.isEverything {
            self.reportUnreachable(steps, graph, reached)
        }
        if graph.hasChoice {
            self.checkUnknowns(states, steps, graph)
        }
        if graph.jumpsBack {
            self.boundLoops(&states, steps, graph, except: Self.duplicateNames(among: steps))
        }
    }

    private mutating func reportUnreachable(_ steps: [StepSyntax], _ graph: StateGraph, _ reached: StateSet) {
        // The flow is unknown if a step could not be parsed or jumps to an unknown step.
        guard !self.hasUnknownJumpTarget, !steps.contains(where: \.mayLeadAnywhere) else {
            return
        }
        let strange = Set(steps.lazy.flatMap(\.unknownKeyValues))
        guard strange.isEmpty || !steps.contains(where: { strange.contains($0.name.value) }) else {
            return
        }
        let duplicateNames = Self.duplicateNames(among: steps)
        for index in steps.indices.dropFirst() where !reached.contains(index) {
            // Report only the first of consecutive unreachable steps, because it causes the others.
            let isFirst = reached.contains(index - 1) || !graph.leads(from: index - 1, to: index)
            if isFirst, !steps[index].name.value.isEmpty, !duplicateNames.contains(steps[index].name.value) {
                self.report(.unreachableStep(steps[index].name.value, at: steps[index].name.span))
            }
        }
    }

    /// Returns the duplicate step names, which have already been reported.
    ///
    /// A jump to one of them is ambiguous.
    private static func duplicateNames(among steps: [StepSyntax]) -> Set<String> {
        var seen: Set<String> = []
        return Set(steps.lazy.map(\.name.value).filter { !seen.insert($0).inserted })
    }

    /// Checks that every cycle has a step with `max_visits`, and derives the bounds of the other steps on it.
    private mutating func boundLoops(
        _ states: inout [PlanState],
        _ steps: [StepSyntax],
        _ graph: StateGraph,
        except duplicateNames: Set<String>
    ) {
        let isBounded = steps.map { $0.maxVisits != nil || self.isUnreadable("max_visits", in: $0) }
        let unbounded = graph.cycles { isBounded[$0] }
        var reported: Set<Int> = []
        for index in states.indices where !isBounded[index] {
            for target in (0..<graph.destinationCount(index)).map({ graph.destination(index, $0) })
            where target <= index && !isBounded[target] {
                guard unbounded[target] == unbounded[index], !duplicateNames.contains(steps[target].name.value),
                    reported.insert(target).inserted
                else {
                    continue
                }
                self.report(
                    .unboundedLoop(
                        from: steps[index].name.value,
                        to: steps[target].name.value,
                        at: steps[index].place(ofJumpTo: steps[target].name.value) ?? steps[index].name.span,
                        target: steps[target].name.span
                    )
                )
            }
        }
        // A bounded step lies between any two visits of an unbounded one, so the sum of the bounds plus one is an upper
        // bound.
        let cycles = graph.cycles()
        var visits: [Int: Int] = [:]
        for (index, cycle) in cycles.enumerated() {
            visits[cycle, default: 0] += steps[index].maxVisits?.value ?? 0
        }
        for index in states.indices where steps[index].maxVisits == nil {
            states[index].maxVisits = 1 + (visits[cycles[index]] ?? 0)
        }
    }

    /// Requires `if_unknown` on every `choose` that can lead to an action.
    private mutating func checkUnknowns(_ states: [PlanState], _ steps: [StepSyntax], _ graph: StateGraph) {
        let leading = graph.leading(to: states.indices.filter { self.acts(states[$0]) })
        for index in states.indices {
            guard case .choose(let action) = states[index].action, action.ifUnknown == nil, !action.branches.isEmpty
            else {
                continue
            }
            let leadsToAct = (action.branches.map(\.next) + [action.otherwise]).contains { destination in
                if case .state(let next) = destination { leading.contains(next) } else { false }
            }
            if leadsToAct {
                self.report(.missingIfUnknown(at: steps[index].verbSpan))
            }
        }
    }

    func acts(_ state: PlanState) -> Bool {
        if let cleanup = state.cleanup, self.regions[cleanup.index].states.contains(where: self.acts) {
            return true
        }
        return switch state.action {
        case .run, .request: state.action.effect?.isMutating ?? false
        case .forEach, .parallel, .call:
            state.action.regions.contains { region in
                self.regions[region.index].states.contains { self.acts($0) }
            }
        case .probe, .wait, .approve, .confirm, .notify, .choose, .set, .pause, .finish: false
        }
    }

    /// Warns about an action that can lose data and has no gate before it.
    mutating func warnOfUngatedDataLoss(_ plan: Plan) {
        guard plan.regions.contains(where: { $0.states.contains { $0.action.effect?.endangersData == true } }) else {
            return
        }
        var steps = ApprovalWalk.violations(in: plan)
        for name in self.syntax.stepNames where steps.remove(StepName(name.value)) != nil {
            self.report(.ungatedDataLoss(name.value, at: name.span))
        }
    }
}

extension PlanState {
    /// Calls `body` with each successor state in its region, possibly with duplicates.
    func eachDestination(withSuccess: Bool = true, _ body: (Int) -> Void) {
        let isSkippable = self.when != nil
        // Usually all routes have the same destination.
        var last: Int?
        func add(_ destination: Destination?) {
            if case .state(let index)? = destination, last != index {
                last = index
                body(index)
            }
        }
        switch self.action {
        case .choose(let action):
            for branch in action.branches {
                add(branch.next)
            }
            add(action.otherwise)
            add(action.ifUnknown)
            add(isSkippable ? self.routes.succeeded : nil)
        case .finish:
            guard isSkippable else {
                return
            }
            add(self.routes.succeeded)
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .parallel, .forEach, .call, .set, .pause:
            add(withSuccess ? self.routes.succeeded : nil)
        }
        add(self.routes.failed)
        add(self.routes.timedOut)
        add(self.routes.refused)
        add(self.routes.inDoubt)
    }
}

extension StepSyntax {
    /// Whether a reported error hides the step's destinations.
    fileprivate var mayLeadAnywhere: Bool {
        switch self.verb {
        case .invalid: true
        case .choose(let choose): choose.isIncomplete || choose.branches.contains { $0.next == nil }
        default: false
        }
    }

    /// Returns the position at which the step names `name` as a destination.
    func place(ofJumpTo name: String) -> SourceSpan? {
        var places = [self.next] + self.routes.map(\.step)
        if case .choose(let choose) = self.verb {
            places += choose.branches.compactMap(\.next) + [choose.otherwise, choose.ifUnknown]
        }
        return places.compactMap { $0 }.first { $0.value == name }?.span
    }
}
