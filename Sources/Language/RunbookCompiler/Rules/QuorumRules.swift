// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

private typealias Code = Diagnostic.Code

/// Lint rules about keeping a quorum and checking for one.
enum QuorumRules {
    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let all = rules.quorums
        let together = all.flatMap { self.together(regions, $0) }
        let selected = all.filter { !$0.members.isEmpty }
        guard !selected.isEmpty else {
            return together
        }
        return together
            + regions.flatMap { region in
                selected.flatMap { self.fixedOrder(region, $0) + self.wipes(region, regions, $0, rules) }
                    + region.waits.flatMap { self.seenOnce(region.steps[$0]) }
            }
    }

    // MARK: Order

    /// Warns about parallel branches that each take down members of the same quorum.
    private static func together(_ regions: [RuleRegion], _ quorum: LintRules.Quorum) -> [Diagnostic] {
        var seen: [String: (number: Int, step: StepSyntax)] = [:]
        var found: [Diagnostic] = []
        var reported: Set<String> = []
        for region in regions {
            guard let branch = region.branch,
                let step = region.acts.first(where: {
                    NodeTurn(during: $0.effect).nextViolates(.backBeforeNext) && $0.isOver(quorum.members)
                })?.step
                    ?? region.calls.first(where: { !$0.rolesTakenDown.isDisjoint(with: quorum.roles) })?.step
            else {
                continue
            }
            let name = branch.step.name.value
            guard let first = seen[name] else {
                seen[name] = (branch.number, step)
                continue
            }
            if first.number != branch.number, reported.insert(name).inserted {
                found.append(
                    .advice(
                        Code(415),
                        "two branches of '\(name)' take members of one quorum down at the same time",
                        at: step.name.span,
                        notes: [
                            Diagnostic.Note(message: "the other branch does it here", span: first.step.name.span)
                        ],
                        help: "run them one after the other, in a 'for_each' with a 'wait' between members"
                    )
                )
            }
        }
        return found
    }

    /// Warns about a rolling restart in inventory order, which may restart the leader first and cause an election for
    /// each member.
    private static func fixedOrder(_ region: RuleRegion, _ quorum: LintRules.Quorum) -> [Diagnostic] {
        guard let loop = region.loop, let order = loop.syntax.elements, let root = order.cel?.root,
            case .global(let name) = (root.sortedLeaderFirst ?? root).kind, quorum.members.contains(name),
            let step = region.acts.first(where: { $0.effect == .restarts })?.step
                ?? region.calls.first(where: { $0.effects.contains(.restarts) })?.step
        else {
            return []
        }
        return [
            .advice(
                Code(417),
                root.sortedLeaderFirst == nil
                    ? "the members are restarted in inventory order, so the leader may go first"
                    : "false is sorted before true, so the leader is restarted first",
                at: order.span,
                notes: [Diagnostic.Note(message: "they are restarted here", span: step.name.span)],
                help: quorum.isBuiltIn
                    ? "restart the leader last: \(name).sortBy(n, n.mode == 'leader')"
                    : "restart the leader last: probe the members, and sort the results by whether each one leads"
            )
        ]
    }

    // MARK: Data

    private static func wipes(
        _ region: RuleRegion,
        _ regions: [RuleRegion],
        _ quorum: LintRules.Quorum,
        _ rules: LintRules
    ) -> [Diagnostic] {
        let members = quorum.members
        guard region.effects.contains(.wipes) else {
            return []
        }
        let wipes = region.acts.filter { act in
            act.effect == .wipes && act.isOver(members, in: region) && !DataRules.keepsData(act.syntax)
        }
        guard !wipes.isEmpty else {
            return []
        }
        let asksForEpoch = regions.contains { $0.steps.contains { $0.asksForEpoch } }
        let example = quorum.isBuiltIn ? ", such as steps.look.results.filter(r, r.data == 'lost')" : ""
        return wipes.compactMap { act in
            if let all = act.wholeSelection(members, in: region) {
                return .waivableError(
                    Code(425),
                    "'\(act.step.name.value)' destroys the data of every member, including the last copy",
                    at: act.step.name.span,
                    help: "select members by the state of their disks\(example), and never all of '\(all)'"
                )
            }
            // No probe reads the disks of a declared role.
            guard !rules.hasWarned(of: act.step), !asksForEpoch, quorum.isBuiltIn else {
                return nil
            }
            return .advice(
                Code(426),
                "'\(act.step.name.value)' destroys data without checking which member has the newest copy",
                at: act.step.name.span,
                help:
                    "first probe with zookeeper: { ask: [srvr, disk_epoch] }, and stop if the member's epoch "
                    + "is above the leader's"
            )
        }
    }

    // MARK: Evidence

    /// Warns about waiting for a quorum with only one successful probe, because it may be gone at the next.
    private static func seenOnce(_ step: StepSyntax) -> [Diagnostic] {
        guard case .wait(let wait) = step.verb, wait.consecutive?.value ?? 1 < 2, let until = wait.until,
            let text = until.cel?.text, text.holds("has_quorum(") || text.holds(">= quorum(") || text.holds("> quorum(")
        else {
            return []
        }
        return [
            .advice(
                Code(433),
                "'\(step.name.value)' treats the quorum as stable after a single successful probe",
                at: until.span,
                help: "add consecutive: 3, so that the step does not succeed during an election"
            )
        ]
    }
}

extension CELNode {
    /// The list that is sorted by `mode != 'leader'` or `mode == 'follower'`, which puts the leader first.
    fileprivate var sortedLeaderFirst: CELNode? {
        guard case .macro(let macro) = self.kind, macro.name == .sortBy,
            case .binary(let comparison, _, let mode)? = macro.body?.kind, case .literal(.string(let word)) = mode.kind
        else {
            return nil
        }
        return (comparison, word) == (.notEqual, "leader") || (comparison, word) == (.equal, "follower")
            ? macro.target : nil
    }
}

extension RuleRegion.Action {
    /// Whether its targets come from one of the selections, by name or through the loop around it.
    func isOver(_ selections: Set<String>, in region: RuleRegion? = nil) -> Bool {
        let names = self.known.origins(of: self.nodes)
        if !names.isDisjoint(with: selections) {
            return true
        }
        guard let loop = region?.loop, let variable = loop.syntax.name?.value, names.contains(variable) else {
            return false
        }
        return !self.known.origins(of: loop.syntax.elements).isDisjoint(with: selections)
    }

    /// Returns the selection whose nodes are all targeted, at once or in turn.
    fileprivate func wholeSelection(_ selections: Set<String>, in region: RuleRegion) -> String? {
        guard let targets = self.syntax.targets?.nodes?.cel?.text else {
            return nil
        }
        if selections.contains(targets) {
            return targets
        }
        guard let loop = region.loop, let name = loop.syntax.name?.value, targets == name || targets == "[\(name)]",
            let elements = loop.syntax.elements?.cel?.text, selections.contains(elements), self.step.when == nil
        else {
            return nil
        }
        return elements
    }
}

extension StepSyntax {
    fileprivate var asksForEpoch: Bool {
        self.probes.contains {
            if case .zookeeper(let questions) = $0 { questions.contains { $0.value == "disk_epoch" } } else { false }
        }
    }
}
