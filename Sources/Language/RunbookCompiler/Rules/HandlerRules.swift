// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules for failure routes that do something other than they seem to say.
struct HandlerRules {
    private let rules: LintRules

    init(_ rules: LintRules) {
        self.rules = rules
    }

    func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        // The steps of a group share its route.
        var reported: Set<SourceSpan> = []
        return regions.flatMap { region in
            let routed = region.junctions.filter { !region.steps[$0].routes.isEmpty }
            return routed.flatMap { self.untriedTargets(region, $0) }
                + self.successFallsIntoHandler(region, routed)
        }.filter { reported.insert($0.span).inserted }
    }

    /// A `finish` would skip `on_failure`, so a runbook that has one gets other advice.
    private func adviceToFail(_ route: RouteSyntax, otherwise: String) -> String {
        self.rules.syntax.onFailure == nil
            ? otherwise : "write '\(route.keyName): fail' and move the handler to the steps of 'on_failure'"
    }

    /// Reports `continue` on a step that stops at its first failed node.
    ///
    /// That is an error for a change of a whole selection. Another list may have only one node.
    private func untriedTargets(_ region: RuleRegion, _ index: Int) -> [Diagnostic] {
        let (step, state) = (region.steps[index], region.states[index])
        guard
            let route = step.routes.first(where: {
                $0.continues && [.failed, .timedOut].contains($0.outcome)
            })
        else {
            return []
        }
        let (all, first): (String, String)
        let list: CELExpression
        switch (step.verb, state.action) {
        case (.run(let syntax), .run(let action)):
            let batch = action.batch
            guard let nodes = action.targets?.nodes, self.mayBeSeveral(nodes.cel),
                action.targets?.expected?.upperBound != 1,
                batch.keepsGoing != true, syntax.batch?.maxFailures == nil, batch.computedMaxFailures == nil,
                batch.size(ofBatch: 0, of: TargetCount.limit) < TargetCount.limit
            else {
                return []
            }
            (all, first) = ("'batch: { keep_going: true }'", "'batch: { max_failures: 0 }'")
            list = nodes.cel
        case (.forEach(let syntax), .forEach(let action)):
            guard self.mayBeSeveral(action.elements.cel), syntax.keepGoing == nil, syntax.stopAfterFailures == nil,
                syntax.serial?.value != .percent(100), self.rules.plan.holds(in: state, \.makesChange)
            else {
                return []
            }
            (all, first) = ("'keep_going: true'", "'stop_after_failures: 1'")
            list = action.elements.cel
        default: return []
        }
        let isRoll = self.rules.plan.holds(in: state) { $0.action.effect?.takesDown == true }
        let fix =
            isRoll
            ? "to end the run there, write '\(route.keyName): fail'"
            : "to try them all, add \(all) to '\(step.verb.word)'"
        let message =
            "'\(step.name.value)' stops at its first failure, and the run continues without trying the remaining nodes"
        let (span, help) = (route.isInherited ? step.verbSpan : route.key, "\(fix); to leave them out, add \(first)")
        let isCertain =
            self.rules.syntax.selections.contains { $0.name.value == list.text }
            && self.rules.plan.holds(in: state, \.makesChange)
        return [
            isCertain
                ? .waivableError(Code(409), message, at: span, help: help)
                : .advice(Code(409), message, at: span, help: help)
        ]
    }

    private func mayBeSeveral(_ list: CELExpression, followsVariables: Bool = true) -> Bool {
        switch list.root.kind {
        case .list(let elements): elements.count > 1
        case .literal(.list(let elements)): elements.count > 1
        case .global(let name):
            self.rules.syntax.selections.contains { $0.name.value == name && $0.nodes?.count != 1 }
                || followsVariables && self.values(of: name).contains { self.mayBeSeveral($0, followsVariables: false) }
        // A filter by name chooses one node.
        default: !list.text.holds(".name == ") || list.text.holds("||")
        }
    }

    private func values(of variable: String) -> [CELExpression] {
        self.rules.plan.states.flatMap { _, state -> [CELExpression] in
            guard case .set(let values) = state.action else { return [] }
            return values.filter { $0.name == variable }.map(\.value.cel)
        }
    }

    /// Warns about a step to which a failure jumps, and into which the step above it falls after a success.
    private func successFallsIntoHandler(_ region: RuleRegion, _ routed: [Int]) -> [Diagnostic] {
        let jumps = routed.flatMap { index in region.steps[index].routes.filter(\.isJump).map { (index, $0) } }
        guard !jumps.isEmpty else {
            return []
        }
        let path = region.successPath(from: 0)
        var fallsInto: [Int: Int] = [:]
        for index in path.sorted() where region.steps[index].next == nil && region.steps[index].verb.word != "choose" {
            for case .state(let next) in region.states[index].normalDestinations {
                fallsInto[next] = index
            }
        }
        return jumps.compactMap { index, route in
            guard case .state(let handler) = region.states[index].routes.destination(of: route.outcome),
                !self.rules.hasWarned(of: region.steps[handler]), let above = fallsInto[handler], above >= index,
                self.mayBeHandler(region, handler),
                region.successPath(from: index).contains(above)
            else {
                return nil
            }
            fallsInto[handler] = nil
            let (name, last) = (route.step.value, region.steps[above])
            let move = self.adviceToFail(
                route,
                otherwise: "move it into the route: '\(route.keyName): [STEP, finish: { outcome: failed }]'"
            )
            let keep =
                if case .choose = last.verb { "add 'when: \"true\"' to it" } else {
                    "add 'next: \(name)' to '\(last.name.value)'"
                }
            return .advice(
                Code(461),
                "'\(name)' runs whether '\(region.steps[index].name.value)' succeeds or fails",
                at: route.step.span,
                help: "to run it only after a failure, \(move); to run it always, \(keep)"
            )
        }
    }

    /// Whether a step alarms or changes something; a check, a start or a return to service is right on both paths.
    private func mayBeHandler(_ region: RuleRegion, _ index: Int) -> Bool {
        let state = region.states[index]
        guard state.when == nil else {
            return false
        }
        if case .notify(let message) = region.steps[index].verb {
            return message.severity.map { $0.value != .info } ?? (message.message?.text.holds("run.reason") == true)
        }
        return self.rules.plan.holds(in: state) { $0.makesChange && $0.action.effect != .starts && $0.returns == nil }
    }
}

extension RouteSyntax {
    var keyName: String {
        "if_\(self.outcome.rawValue)"
    }
}

extension PlanState {
    var makesChange: Bool {
        self.action.effect?.isMutating == true
    }
}
