// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules for rolling operations: one node at a time, and only after the previous one is back.
struct OrderRules {
    private let rules: LintRules
    /// The selections whose nodes form a cluster.
    let members: Set<String>
    /// The selections that may be down together, which the verifier accepts too.
    private let fullStop: Set<String>

    init(_ rules: LintRules) {
        self.rules = rules
        self.fullStop = Set(rules.plan.assumptions?.fullStop ?? [])
        let roles = (RoleTraits.builtIn + rules.declaredQuorums).map(\.name)
        let lists = rules.syntax.parameters.filter { $0.kind?.value == .nodes && roles.contains($0.role?.value ?? "") }
        self.members = rules.clusterMembers.union(lists.map { Selection.name(ofParameter: $0.name.value) })
    }

    func check(_ act: RuleRegion.Action) -> [Diagnostic] {
        self.isChecked(act) ? self.uncheckedRestart(act) + self.severalAtOnce(act) + self.goesOn(act) : []
    }

    func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        regions.filter { $0.loop != nil }.flatMap { region in
            let acts = region.acts.filter { self.isChecked($0) && !self.isWaived($0, in: region) }
            let first = Disruption.first(of: acts, region.calls)
            return self.severalAtOnce(in: region, first) + (first.map { self.loop(region, $0) } ?? [])
        }
    }

    /// Whether to check this action.
    ///
    /// A stop of all members already has a warning, and needs none about its batch size.
    private func isChecked(_ act: RuleRegion.Action) -> Bool {
        act.effect.takesDown && !(act.effect == .stops && self.rules.hasWarned(of: act.step)) && !self.isWaived(act)
    }

    private func isWaived(_ act: RuleRegion.Action, in region: RuleRegion? = nil) -> Bool {
        act.isOver(self.fullStop, in: region) && !act.isOver(self.members.subtracting(self.fullStop), in: region)
    }

    /// Warns about a batch that takes down too many nodes at once.
    ///
    /// A `require` serializes them regardless of the batch size.
    func severalAtOnce(_ act: RuleRegion.Action) -> [Diagnostic] {
        guard let batch = act.syntax.batch, act.step.require == nil, !self.isWaived(act) else {
            return []
        }
        let sizes = batch.ramp + [batch.size ?? self.defaultCount(batch.computedSize)].compactMap { $0 }
        let limit = self.limit(of: act.nodes, from: act.known.origins(of: act.nodes), act.effect)
        return limit?.warnings(Code(410), act.step, key: "size", sizes) ?? []
    }

    /// Warns about a loop that takes down or drains too many nodes at once.
    private func severalAtOnce(in region: RuleRegion, _ act: Disruption?) -> [Diagnostic] {
        guard let loop = region.loop?.syntax, let serial = loop.serial ?? self.defaultCount(loop.computedSerial),
            let step = act?.step ?? zip(region.steps, region.states).first(where: { $1.drains != nil })?.0
        else {
            return []
        }
        let origins = region.acts.first?.known.origins(of: loop.elements) ?? Set(loop.elements?.cel?.freeNames ?? [])
        let limit =
            if let act { self.limit(of: loop.elements, from: origins, act.effect) } else {
                self.limit(ofRole: loop.elements?.cel?.root)
            }
        return limit?.warnings(Code(411), step, key: "serial", [serial]) ?? []
    }

    /// Returns the limit for a list of nodes, or `nil` if the text does not show one.
    private func limit(of nodes: ExpressionSyntax?, from origins: Set<String>, _ effect: EffectClass) -> BatchLimit? {
        guard effect.takesDown else {
            return nil
        }
        let plan = self.rules.plan
        let selections = origins.intersection(plan.selections.map(\.name))
        if !origins.isDisjoint(with: self.members) || selections.isEmpty && !self.members.isEmpty {
            return .oneMember
        }
        // A stop before a promotion is a fence, which must reach every old primary.
        let isFence = effect == .stops && plan.states.contains { $0.state.action.acting?.effect == .promotes }
        return isFence ? nil : self.limit(ofRole: nodes?.cel?.root)
    }

    /// Returns the limit if a list is a whole role, which may be sorted or filtered.
    private func limit(ofRole list: CELNode?, isFiltered: Bool = false) -> BatchLimit? {
        if case .macro(let macro)? = list?.kind, macro.name == .filter || macro.name == .sortBy {
            return self.limit(ofRole: macro.target, isFiltered: isFiltered || macro.name == .filter)
        }
        let plan = self.rules.plan
        guard case .global(let name)? = list?.kind, !self.fullStop.contains(name),
            let selection = plan.selections.first(where: { $0.name == name }), let role = selection.role,
            selection == Selection(name: name, role: role)
        else {
            return nil
        }
        let known = self.rules.configuredRoles.sizes[role]
        let size = known ?? plan.assumptions?.nodes?[name] ?? ConfiguredRoles.assumedSize
        return .allButOne(.init(selection: name, size: size, isAssumed: known == nil, isFiltered: isFiltered))
    }

    /// Returns the default of a count that is just one parameter or setting, which is all that the text shows.
    private func defaultCount(_ expression: ExpressionSyntax?) -> Spanned<CountSyntax>? {
        guard let expression, case .select(let field)? = expression.cel?.root.kind,
            case .global(let root) = field.operand.kind, root == "parameters" || root == "settings"
        else {
            return nil
        }
        let declared = root == "settings" ? self.rules.syntax.settings : self.rules.syntax.parameters
        let text = declared.first { $0.name.value == field.field }?.defaultValue?.value
        return switch text.flatMap({ TargetCount(text: $0, least: 0) }) {
        case .number(let number): Spanned(.number(number), at: expression.span)
        case .percent(let percent): Spanned(.percent(percent), at: expression.span)
        case nil: nil
        }
    }

    /// Warns about tolerating failures while taking nodes down.
    private func goesOn(_ act: RuleRegion.Action) -> [Diagnostic] {
        let batch = act.syntax.batch
        let failures = batch?.maxFailures ?? self.defaultCount(batch?.computedMaxFailures)
        guard let span = batch?.keepGoing ?? failures.flatMap({ $0.value.isMoreThanNone ? $0.span : nil }),
            NodeTurn(after: act.effect, isDone: false).nextViolates(.backBeforeNext)
        else {
            return []
        }
        return [
            .advice(
                Code(412),
                "'\(act.step.name.value)' continues after a node has failed",
                at: span,
                help:
                    "\(batch?.keepGoing == nil ? "write max_failures: 0" : "remove 'keep_going'") to stop at the first failure"
            )
        ]
    }

    /// Warns about restarting a whole selection without checking that each node is back.
    private func uncheckedRestart(_ act: RuleRegion.Action) -> [Diagnostic] {
        guard act.effect == .restarts, let name = act.syntax.targets?.nodes?.cel?.text, self.members.contains(name)
        else {
            return []
        }
        // A `require` on the same nodes checks before each restart that the previous node is back.
        let sees = act.step.verify != nil || act.step.require?.cel?.freeNames.contains(name) == true
        guard NodeTurn(after: act.effect).then(sees: sees).nextViolates(.backBeforeNext) else {
            return []
        }
        return [
            .advice(
                Code(413),
                "'\(act.step.name.value)' restarts the next node without checking that the previous one is back",
                at: act.step.verbSpan,
                help: "add 'verify', or restart in a 'for_each' with a 'wait' after the restart"
            )
        ]
    }

    /// A command or called runbook that takes nodes down.
    struct Disruption {
        let index: Int
        let step: StepSyntax
        let effect: EffectClass

        static func first(of acts: [RuleRegion.Action], _ calls: [RuleRegion.Call]) -> Disruption? {
            let own = acts.first.map { Disruption(index: $0.index, step: $0.step, effect: $0.effect) }
            let called = calls.first { !$0.effects.isDisjoint(with: [.stops, .restarts, .wipes]) }.map { call in
                Disruption(
                    index: call.index,
                    step: call.step,
                    effect: call.effects.isDisjoint(with: [.restarts, .starts]) ? .stops : .restarts
                )
            }
            return [own, called].compactMap { $0 }.min { $0.index < $1.index }
        }
    }

    private func loop(_ region: RuleRegion, _ act: Disruption) -> [Diagnostic] {
        guard let loop = region.loop else {
            return []
        }
        var found: [Diagnostic] = []
        let tolerated = loop.syntax.stopAfterFailures.flatMap { $0.value > 1 ? $0.span : nil }
        if let span = loop.syntax.keepGoing ?? tolerated,
            NodeTurn(after: act.effect, isDone: false).nextViolates(.backBeforeNext)
        {
            found.append(
                .advice(
                    Code(412),
                    "the loop takes down the next node after one has failed",
                    at: span,
                    help: loop.syntax.keepGoing == nil ? "write stop_after_failures: 1" : "remove 'keep_going'"
                )
            )
        }
        // A node that is stopped and later started comes back at the start step.
        let start = region.acts.first { $0.index > act.index && $0.effect == .starts }
        let started = NodeTurn(after: act.effect).then(starts: true)
        guard let back = act.effect == .restarts ? act.index : start?.index else {
            // Nothing follows a cleanup, so only its own `verify` can show that the node is back.
            let unchecked = region.steps.first { step in
                step.startingCleanup.map { started.then(sees: $0.verify != nil).nextViolates(.backBeforeNext) } == true
            }
            return found + (unchecked.map { [.neverProbes(after: $0)] } ?? [])
        }
        return found + self.uncheckedIteration(region, from: back, started)
    }

    private struct Path: Equatable {
        var turn: NodeTurn
        /// The failure route that a warning points to; it distinguishes no paths.
        var failure: (step: StepSyntax, route: RouteSyntax)?

        static func == (left: Self, right: Self) -> Bool { left.turn == right.turn }
    }

    /// Warns if any path from the step that restores the node ends the iteration without checking that it is back.
    private func uncheckedIteration(_ region: RuleRegion, from back: Int, _ turn: NodeTurn) -> [Diagnostic] {
        let endings = region.states.walk(from: .state(back), with: Path(turn: turn)) { index, outcome, path in
            let (step, sees) = (region.steps[index], region.maySee(index, nodeOf: region.steps[back]))
            if outcome == .succeeded {
                return [Path(turn: path.turn.then(sees: sees), failure: path.failure)]
            }
            // A refused node was not touched, and a failed probe is left to the step that reads its result.
            guard let route = step.routes.first(where: { $0.outcome == outcome }), outcome != .refused,
                !(sees && region.states[index].action.verb == "probe")
            else {
                return []
            }
            return [
                path.failure == nil && (sees || index == back) ? Path(turn: path.turn, failure: (step, route)) : path
            ]
        }
        return endings.filter { $0.ending == .end && $0.history.turn.nextViolates(.backBeforeNext) }.prefix(1).map {
            $0.history.failure.map { .goesOn(after: $0.step, by: $0.route) } ?? .neverProbes(after: region.steps[back])
        }
    }
}

extension RuleRegion {
    /// Whether the step's success may show that another step's node is back, or that an operator let the run continue.
    fileprivate func maySee(_ index: Int, nodeOf other: StepSyntax) -> Bool {
        let step = self.steps[index]
        switch step.verb {
        case .wait(let wait):
            return wait.until?.cel?.freeNames.isEmpty != true && !step.isAboutAnotherNode(than: other)
        case .probe: return !step.isAboutAnotherNode(than: other)
        case .call: return self.calls.contains { $0.index == index && $0.probing }
        case .forEach, .parallel: return true
        case .run, .request, .approve, .confirm, .notify, .choose, .set, .pause, .finish, .invalid:
            return self.states[index].returnEvidence != nil
                && (step.verify != nil || !step.isAboutAnotherNode(than: other))
        }
    }
}

extension StepSyntax {
    /// The step's cleanup, if it starts or restarts something.
    var startingCleanup: StepSyntax? {
        self.cleanup.first { cleanup in
            guard case .run(let run) = cleanup.verb else {
                return false
            }
            if case .service(_, let verb)? = run.command {
                return ["start", "restart"].contains(verb.value)
            }
            return run.effect?.value == .starts || run.effect?.value == .restarts
        }
    }

    /// Whether it targets one fixed node in every iteration, while the other step does not.
    fileprivate func isAboutAnotherNode(than other: StepSyntax) -> Bool {
        guard case .list(let nodes)? = self.targets?.cel?.root.kind, nodes.count == 1,
            case .index(_, let place) = nodes[0].kind, case .literal = place.kind,
            let own = self.targets?.cel?.freeNames, let others = other.targets?.cel?.freeNames
        else {
            return false
        }
        // A broker reports on all other brokers.
        return !self.probes.contains { if case .kafka = $0 { true } else { false } }
            && Set(own).isDisjoint(with: others)
    }
}

extension Diagnostic {
    fileprivate static func neverProbes(after step: StepSyntax) -> Self {
        .advice(
            Code(414),
            "the loop does not check that the node is back after '\(step.name.value)' before it continues "
                + "with the next",
            at: step.name.span,
            help: "add a 'wait' with a timeout after it, so that the loop stops if a node does not come back"
        )
    }

    fileprivate static func goesOn(after step: StepSyntax, by route: RouteSyntax) -> Self {
        .advice(
            Code(412),
            "if '\(step.name.value)' does not succeed, the loop continues and takes down the next node",
            at: route.step.span,
            help: "remove the route so that the loop stops, or point it to a 'finish'"
        )
    }
}

extension CountSyntax {
    fileprivate var isMoreThanNone: Bool {
        switch self {
        case .number(let number): number > 0
        case .percent(let share): share > 0
        }
    }
}
