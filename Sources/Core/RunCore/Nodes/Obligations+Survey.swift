// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Names the targets of a manual run that are already down, before its first change.
extension Obligations {
    /// Chooses the nodes to probe: those of the lists that a deployment or a roll changes.
    ///
    /// A repair or a failover is meant for nodes that are down, and a job without takedowns or undos strands nothing.
    mutating func planSurvey(_ context: inout RunContext) {
        let plan = context.plan
        guard !context.isTriggered, plan.triggers.isEmpty,
            !plan.isForMassFailure, !plan.spansClusters,
            self.hasTakedowns || plan.states.contains(where: { $0.state.undo != nil })
        else {
            return
        }
        let lists = context.plannedLists(skipping: { $0.action.effect == .starts }).map { list in
            guard case .macro(let macro) = list.cel.root.kind, macro.name == .sortBy,
                case .global(let name) = macro.target.kind
            else {
                return context.nodes(selectedBy: list.text)
            }
            return context.nodes(selectedBy: name)
        }
        self.survey = Set(lists.filter { $0.count > 1 }.joined()).sorted().filter {
            !context.binding.leavesOut($0) && !(context.inventory[$0]?.allMonitors ?? []).isEmpty
        }
    }

    /// Returns the nodes of the survey if it must precede a change; starts and returns never wait.
    func survey(before change: Change) -> [NodeName] {
        change.isCompletion || change.removed.isEmpty && !change.restored.isEmpty ? [] : self.survey
    }

    mutating func reportSurvey(before change: Change, keeping own: [NodeName], _ context: inout RunContext) {
        let nodes = self.survey(before: change).map { context.ledger[$0] }
        guard !nodes.isEmpty else {
            return
        }
        self.survey = []
        let down = nodes.filter { $0.before != .serving }.map(\.name)
        if !down.isEmpty, down.count < nodes.count {
            let (verb, pronoun) = down.count == 1 ? ("is", "it") : ("are", "them")
            let options = Leftovers.limited(down.map { "--exclude \($0)" }).joined(separator: " ")
            let advice = "To leave \(pronoun) out, cancel this run, and start it again with \(options)"
            let text = "\(down.abbreviatedList) \(verb) not serving before the first change. \(advice)"
            context.note(.warning(change.lane.step, text))
        }
        // What a later node owes is decided at its turn, because the steps before it may be meant to affect it.
        for node in nodes where node.before == .serving && node.state == .untouched && !own.contains(node.name) {
            context.ledger.update(node.name) { ($0.before, $0.loss.wasSurveyed) = (.notProbed, true) }
        }
    }
}
