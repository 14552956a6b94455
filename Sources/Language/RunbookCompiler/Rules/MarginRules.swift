// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about stopping a second quorum member before the first is restarted.
///
/// The ensemble size is in the configuration, so the rule assumes three members, which tolerate one loss. Users with
/// larger ensembles can suppress the warning. A stop is exempt if its `require` demands more than a bare quorum.
/// A start is assumed to bring its member back, which `verify` does not assume.
enum MarginRules {
    /// The maximum number of stops to compare in one step list.
    private static let maxStops = 20

    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let stopping = regions.filter { $0.effects.contains(.stops) }
        return rules.quorums.flatMap { quorum in
            stopping.flatMap { region in
                let stops = region.acts.lazy.compactMap { Stop($0, in: region, quorum, rules) }.prefix(self.maxStops)
                return self.tooMany(Array(stops), region)
            }
        }
    }

    private struct Stop {
        let act: RuleRegion.Action
        let targets: Targets

        /// Fails unless the action stops members without a `require` that keeps a margin.
        init?(_ act: RuleRegion.Action, in region: RuleRegion, _ quorum: LintRules.Quorum, _ rules: LintRules) {
            let members = quorum.members
            let turn = NodeTurn(after: act.effect).then(starts: act.startsAgain, sees: act.startsAgain)
            guard act.effect == .stops, !(act.step.require?.cel?.keepsMargin ?? false),
                turn.nextViolates(.backBeforeNext),
                act.isOver(members, in: region)
                    || quorum.service.flatMap(act.effect(onService:)) == .stops,
                let nodes = act.syntax.targets?.nodes?.cel?.root,
                let targets = Targets(
                    act.known.meaning(of: nodes),
                    in: region,
                    members,
                    rules,
                    isChosen: act.step.when != nil
                )
            else {
                return nil
            }
            self.act = act
            self.targets = targets
        }
    }

    /// The target nodes, as far as the text shows them.
    private enum Targets: Hashable {
        case all(of: String)
        /// The nodes as written.
        case nodes([String])

        /// Derives the targets from an expression.
        ///
        /// `isChosen` means that a condition selects among a loop's elements.
        init?(
            _ node: CELNode,
            in region: RuleRegion,
            _ members: Set<String>,
            _ rules: LintRules,
            isChosen: Bool = false
        ) {
            switch node.kind {
            case .global where node.isLoopVariable(in: region):
                // The loop variable stands for all elements, unless the loop restarts them.
                guard !region.startsAgain, !isChosen, let elements = region.loop?.syntax.elements?.cel?.root,
                    !elements.isLoopVariable(in: region)
                else {
                    return nil
                }
                self.init(elements, in: region, members, rules)
            case .global(let name) where members.contains(name): self = .all(of: name)
            case .global(let name):
                let selection = rules.syntax.selections.first { $0.name.value == name }
                guard let nodes = selection?.nodes?.map(\.text) else {
                    return nil
                }
                self = .nodes(nodes)
            case .macro(let macro) where macro.name == .sortBy: self.init(macro.target, in: region, members, rules)
            case .list(let nodes) where nodes.count == 1 && nodes[0].isLoopVariable(in: region):
                self.init(nodes[0], in: region, members, rules, isChosen: isChosen)
            case .list(let nodes): self = .nodes(nodes.map(\.outline))
            default: return nil
            }
        }
    }

    private static func tooMany(_ stops: [Stop], _ region: RuleRegion) -> [Diagnostic] {
        var found: [Diagnostic] = []
        // Each entry includes the steps that are reachable while the node may still be down.
        var singles: [(name: Spanned<String>, node: String, stillDown: StateSet)] = []
        for stop in stops {
            switch stop.targets {
            case .all(let selection):
                found.append(
                    .stopsTooMany("'\(stop.act.step.name.value)' stops every member of '\(selection)'", stop.act)
                )
            case .nodes(let nodes) where nodes.count > 1:
                found.append(.stopsTooMany("'\(stop.act.step.name.value)' stops \(nodes.count) members", stop.act))
            case .nodes(let nodes):
                let node = nodes.first ?? ""
                let earlier = singles.first { $0.node != node && $0.stillDown.contains(stop.act.index) }
                if let earlier {
                    found.append(
                        .stopsTooMany(
                            "'\(stop.act.step.name.value)' stops a member while the one stopped by "
                                + "'\(earlier.name.value)' is still down",
                            stop.act,
                            notes: [Diagnostic.Note(message: "the first is stopped here", span: earlier.name.span)]
                        )
                    )
                } else {
                    singles.append((stop.act.step.name, node, region.stillDown(after: stop.act)))
                }
            }
        }
        return found
    }
}

extension CELExpression {
    /// Whether the condition may ensure a spare member: it reads observed facts, and requires more than a bare quorum
    /// that includes the target.
    fileprivate var keepsMargin: Bool {
        guard
            self.freeNames.contains(where: { !["cluster", "clusters", "parameters", "settings", "run"].contains($0) })
        else {
            return false
        }
        if case .call(let call) = self.root.kind, call.name == "has_quorum" {
            return call.arguments.count > 1
        }
        guard case .binary(.greaterOrEqual, let left, let right) = self.root.kind, case .call(let count) = left.kind,
            case .call(let needed) = right.kind
        else {
            return true
        }
        return count.name != "size" || needed.name != "quorum" || self.freeNames.count > 1 || self.text.holds("&&")
    }
}

extension RuleRegion.Action {
    /// Whether its own commands restart what they stop.
    fileprivate var startsAgain: Bool {
        self.commands.contains { $0.known?.effect == .starts || $0.known?.effect == .restarts }
    }
}

extension RuleRegion {
    /// Returns the steps that must not take down another node after this stop.
    fileprivate func stillDown(after stop: Action) -> StateSet {
        var found = StateSet(count: self.states.count)
        let next = self.states[stop.index].routes.succeeded
        self.states.walk(from: next, with: NodeTurn(after: stop.effect)) { index, outcome, turn in
            guard turn.nextViolates(.backBeforeNext) else {
                return []
            }
            _ = found.insert(index)
            let starts =
                outcome == .succeeded && self.mayStartAgain(index) && !self.states[index].mayBeSkippedByOperator
            return [turn.then(starts: starts, sees: starts)]
        }
        return found
    }

    /// Whether any step in this list may restart a node.
    fileprivate var startsAgain: Bool {
        self.steps.indices.contains { self.mayStartAgain($0) || self.steps[$0].startingCleanup != nil }
    }

    fileprivate func mayStartAgain(_ index: Int) -> Bool {
        switch self.steps[index].verb {
        case .run: self.states[index].action.effect == .starts || self.states[index].action.effect == .restarts
        // Nested steps are not inspected, so assume that they may.
        case .call, .forEach, .parallel: true
        case .probe, .wait, .request, .approve, .confirm, .notify, .choose, .set, .pause, .finish, .invalid: false
        }
    }
}

extension Diagnostic {
    fileprivate static func stopsTooMany(_ message: String, _ act: RuleRegion.Action, notes: [Note] = []) -> Self {
        .advice(
            Code(416),
            "\(message), but an ensemble of three tolerates the loss of only one",
            at: act.step.name.span,
            notes: notes,
            help:
                "start each member and wait until it is serving before you stop the next, or 'require' that "
                + "more than a quorum is serving ('>', not '>=')"
        )
    }
}

extension CELNode {
    fileprivate func isLoopVariable(in region: RuleRegion) -> Bool {
        if case .global(let name) = self.kind { name == region.loop?.syntax.name?.value } else { false }
    }
}
