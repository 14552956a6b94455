// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Keeps the default routes of groups and of the runbook from passing or skipping a gate.
extension RunbookCompiler {
    /// Makes a step fail its list wherever its inherited route would bypass a gate, and warns once for each default.
    mutating func removeDefaultsAroundGates(
        _ states: inout [PlanState],
        _ steps: [StepSyntax],
        _ graph: inout StateGraph,
        role: RegionRole
    ) {
        let routes = steps.indices.flatMap { InheritedRoute.all(of: steps[$0], states[$0], at: $0) }.filter {
            if case .state(let next) = $0.destination { !states[next].alwaysEndsEarly } else { $0.destination == .end }
        }
        let gates = routes.isEmpty ? [] : states.indices.filter { self.holdsGate(states[$0]) }
        guard !gates.isEmpty, !self.hasUnknownJumpTarget else {
            return
        }
        let search = GateBypasses(states, routes, gates: gates, changes: states.map(self.acts), isMain: role == .main)
        var reported: Set<Int> = []
        for (route, gate) in search.all {
            route.remove(from: &states[route.source])
            if reported.insert(route.span.start.offset).inserted {
                self.report(.defaultAroundGate(route, of: steps[route.source], gate: steps[gate]))
            }
        }
        graph = StateGraph(capacity: states.count)
        for state in states {
            graph.append(state)
        }
    }

    private func holdsGate(_ state: PlanState) -> Bool {
        switch state.action {
        case .approve, .confirm: true
        case .call(let action): self.regions[action.regions.main.index].states.contains(where: self.holdsGate)
        default: state.action.regions.contains { self.regions[$0.index].states.contains(where: self.holdsGate) }
        }
    }
}

/// The `if_failed` or `if_unknown` that one step inherits.
struct InheritedRoute {
    let source: Int
    let destination: Destination
    let span: SourceSpan
    /// The outcomes that take it; empty for `if_unknown`.
    let outcomes: [Outcome]

    static func all(of step: StepSyntax, _ state: PlanState, at index: Int) -> [Self] {
        var all: [Self] = []
        if let route = step.routes.first(where: \.isInherited) {
            let others = [Outcome.timedOut, .refused].filter { !step.routes.map(\.outcome).contains($0) }
            all.append(
                Self(source: index, destination: state.routes.failed, span: route.key, outcomes: [.failed] + others)
            )
        }
        if case .choose(let syntax) = step.verb, syntax.inheritsIfUnknown, let span = syntax.ifUnknown?.span,
            case .choose(let action) = state.action, let destination = action.ifUnknown
        {
            all.append(Self(source: index, destination: destination, span: span, outcomes: []))
        }
        return all
    }

    func remove(from state: inout PlanState) {
        if self.outcomes.isEmpty, case .choose(var action) = state.action {
            action.ifUnknown = .fail
            state.action = .choose(action)
        }
        if self.outcomes.contains(.failed) { state.routes.failed = .fail }
        if self.outcomes.contains(.timedOut) { state.routes.timedOut = .fail }
        if self.outcomes.contains(.refused) { state.routes.refused = .fail }
    }
}

extension Diagnostic {
    fileprivate static func defaultAroundGate(_ route: InheritedRoute, of step: StepSyntax, gate: StepSyntax) -> Self {
        let key = route.outcomes.isEmpty ? "if_unknown" : "if_failed"
        return .advice(
            Code(470),
            "this default would bypass the gate in '\(gate.name.value)', so '\(step.name.value)' uses '\(key): fail'",
            at: route.span,
            notes: [Note(message: "the same applies to every step up to this gate", span: gate.name.span)],
            help: "move the gate out of the group, end the route with a 'finish', or give each step its own '\(key)'"
        )
    }
}
