// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules for suspicious routes: acting on an unknown condition, reporting success after a failure, and endless
/// loops.
enum RouteRules {
    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        regions.flatMap { region in
            let sad = self.reachedByFailureAlone(region)
            return region.junctions.flatMap { index in
                self.actionOnUnknown(region, index)
                    + (sad.contains(index) ? self.failureEndsAsSuccess(region, index) : [])
                    + self.neverTimesOut(region.steps[index])
            } + self.actsOnAllEachTime(region) + region.waits.compactMap { self.asksAnotherNode(region.steps[$0]) }
        }
    }

    /// Warns about a timeout route that cannot be taken.
    ///
    /// A compound step fails if a nested step times out, and times out only at its own deadline.
    private static func neverTimesOut(_ step: StepSyntax) -> [Diagnostic] {
        switch step.verb {
        case .forEach, .parallel, .call: break
        default: return []
        }
        guard step.deadline == nil, let route = step.routes.first(where: { $0.outcome == .timedOut }) else {
            return []
        }
        return [
            .waivableError(
                Code(468),
                "'\(step.name.value)' never times out: it fails if a step inside it times out",
                at: route.key,
                help: "write 'if_failed', or give '\(step.name.value)' a 'deadline'"
            )
        ]
    }

    /// Warns about an action in a loop that targets the whole list and does not use the loop variable.
    private static func actsOnAllEachTime(_ region: RuleRegion) -> [Diagnostic] {
        guard let loop = region.loop, let name = loop.syntax.name?.value, let list = loop.syntax.elements?.text else {
            return []
        }
        guard !region.junctions.contains(where: { if case .choose = region.steps[$0].verb { true } else { false } })
        else {
            return []
        }
        // If another action uses the element, targeting all may be intended, but not while the element is out of service.
        let own = region.acts.filter { $0.nodes?.cel?.freeNames.contains(name) == true }
        let stops = own.filter { $0.effect == .stops }.map(\.index)
        let starts = own.filter { $0.effect == .starts || $0.effect == .restarts }.map(\.index)
        let out = region.states.firstIndex { $0.drains != nil } ?? stops.first ?? .max
        let back = region.states.lastIndex { $0.returns != nil } ?? starts.last ?? .max
        return region.acts.compactMap { act in
            let run = act.syntax
            guard act.effect.isMutating, let targets = run.targets?.nodes,
                targets.text == list || act.effect.takesDown && targets.text == "\(list)[0]", act.step.when == nil,
                own.isEmpty || act.effect.takesDown || out < act.index && act.index < back,
                run.environment.isEmpty, run.input == nil, run.directory == nil, !run.text.holds("${{")
            else {
                return nil
            }
            return .advice(
                Code(466),
                "'\(act.step.name.value)' acts on \(targets.text == list ? "the whole list" : "the same node") in every iteration",
                at: targets.span,
                help: "write targets: \(name)"
            )
        }
    }

    /// Warns about a wait whose lookup goes to one fixed node, whichever target it is for.
    private static func asksAnotherNode(_ step: StepSyntax) -> Diagnostic? {
        guard case .wait(let wait) = step.verb, case .generic(let call, _)? = wait.probe, call.descriptor.name == "dns",
            let server = call.texts["server"], server.text.holds("[0]"), let targets = wait.targets?.nodes?.cel,
            !targets.freeNames.isEmpty
        else {
            return nil
        }
        let texts = call.orderedTexts.map(\.text) + [wait.until?.text ?? ""]
        guard !texts.contains(where: { text in (targets.freeNames + ["target"]).contains { text.contains($0) } }) else {
            return nil
        }
        return .advice(
            Code(466),
            "'\(step.name.value)' waits for '\(targets.text)', but asks the same other server for each of them",
            at: server.span,
            help: "write ${{ target.host }}, or remove 'targets'"
        )
    }

    /// Warns if an unknown condition leads to an action.
    private static func actionOnUnknown(_ region: RuleRegion, _ index: Int) -> [Diagnostic] {
        guard case .choose(let action) = region.states[index].action, case .state(let next)? = action.ifUnknown,
            case .choose(let syntax) = region.steps[index].verb, let effect = region.states[next].action.effect,
            self.isDisruptive(effect),
            region.steps[next].require == nil, region.steps[next].when == nil
        else {
            return []
        }
        let step = region.steps[index]
        let act = region.steps[next]
        return [
            .advice(
                Code(460),
                "if a condition is unknown, '\(step.name.value)' continues to '\(act.name.value)', which "
                    + "\(effect.clause)",
                at: syntax.ifUnknown?.span ?? step.verbSpan,
                notes: [Diagnostic.Note(message: "the command is here", span: act.name.span)],
                help: "point 'if_unknown' to a step that probes again, requests approval or notifies"
            )
        ]
    }

    /// Whether the effect can harm a healthy node.
    ///
    /// A start, and usually a change, cannot.
    private static func isDisruptive(_ effect: EffectClass) -> Bool {
        switch effect {
        case .stops, .restarts, .wipes, .movesData, .promotes, .fences: true
        case .reads, .starts, .changes: false
        }
    }

    /// Warns about a failure notification that falls through to a step that reports success.
    private static func failureEndsAsSuccess(_ region: RuleRegion, _ index: Int) -> [Diagnostic] {
        let step = region.steps[index]
        guard case .notify(let message) = step.verb, step.next == nil, step.when == nil,
            case .state(let next) = region.states[index].routes.succeeded, next == index + 1,
            case .finish(let outcome, _) = region.states[next].action,
            outcome == .notNeeded || outcome == .succeeded && message.severity?.value == .critical
        else {
            return []
        }
        return [
            .advice(
                Code(461),
                "'\(step.name.value)' reports a failure, but the run then ends as \(outcome.rawValue) in "
                    + "'\(region.steps[next].name.value)'",
                at: step.name.span,
                help: "add a 'finish' with outcome: escalated or failed after it, or set its 'next'"
            )
        ]
    }

    /// Returns the `notify` steps that are reachable only through failure routes.
    private static func reachedByFailureAlone(_ region: RuleRegion) -> Set<Int> {
        guard region.junctions.contains(where: { if case .notify = region.steps[$0].verb { true } else { false } })
        else {
            return []
        }
        var sad: Set<Int> = []
        var others: Set<Int> = [0]
        func lead(to destinations: [Destination?], _ steps: inout Set<Int>) {
            for case .state(let index)? in destinations {
                steps.insert(index)
            }
        }
        for (state, step) in zip(region.states, region.steps) {
            if case .choose(let action) = state.action {
                lead(to: action.branches.map(\.next) + [action.otherwise, action.ifUnknown], &others)
            } else if !step.isEnd {
                lead(to: [state.routes.succeeded], &others)
            }
            lead(to: [state.routes.failed, state.routes.timedOut, state.routes.refused, state.routes.inDoubt], &sad)
        }
        return sad.subtracting(others)
    }
}

extension StepSyntax {
    /// Whether the step always ends the run.
    fileprivate var isEnd: Bool {
        if case .finish = self.verb { self.when == nil } else { false }
    }
}
