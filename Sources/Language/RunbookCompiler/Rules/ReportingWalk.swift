// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Feeds the routes that follow the timeout of a wait to ``ReportingRule``.
enum ReportingWalk {
    /// The maximum number of destinations to follow in one list, because each walk may visit all later steps.
    private static let destinationLimit = 50

    /// Warns about a wait after whose timeout every route violates the rule.
    static func check(_ region: RuleRegion, _ rules: LintRules) -> [Diagnostic] {
        guard !region.isHandled, !region.isInHandler, !rules.isExemptFromReporting else {
            return []
        }
        let firstAct = region.acts.first { $0.effect.isMutating }?.index ?? .max
        var isSilent: [Destination: Bool] = [:]
        return region.waits.compactMap { index in
            let (step, next) = (region.steps[index], region.states[index].routes.timedOut)
            if isSilent[next] == nil, next == .fail || isSilent.count < self.destinationLimit {
                isSilent[next] = self.endsSilently(from: next, in: region.states, rules.plan)
            }
            guard isSilent[next] == true, step.asks.isEmpty, !self.isFinalCheck(index, in: region, rules) else {
                return nil
            }
            return .advice(
                Diagnostic.Code(442),
                "if '\(step.name.value)' times out, the run ends \(firstAct < index ? "halfway and " : "")without a "
                    + "notification",
                at: step.name.span,
                help: next == .fail && rules.syntax.onFailure == nil
                    ? "add 'report_to: [CHANNEL]' or 'on_failure' to the runbook, or 'if_failed' to the step"
                    : "add 'report_to: [CHANNEL]' to the runbook, or a 'notify' step after the handler's last action"
            )
        }
    }

    private static func endsSilently(from start: Destination, in states: [PlanState], _ plan: Plan) -> Bool {
        let endings = states.walk(from: start, with: ReportingRule()) { [self.advance($2, states[$0], $1, plan)] }
        let handler = plan.onFailure.map { plan[$0].states } ?? []
        let notifiesLast = plan.reportTo != nil || plan.finally.map { self.mayNotify(in: $0, plan) } == true
        return endings.allSatisfy { ending, rule in
            // A `finish` may be meant for a caller that reports it, which only `verify` of that caller can see.
            if case .finish = ending {
                return false
            }
            let handled = handler.walk(with: rule) { [self.advance($2, handler[$0], $1, plan)] }
            return handled.allSatisfy {
                var rule = $0.history
                if notifiesLast { rule.notify() }
                return rule.isViolated(byEnding: ending.outcome)
            }
        }
    }

    private static func advance(
        _ before: ReportingRule,
        _ state: PlanState,
        _ outcome: Outcome,
        _ plan: Plan
    ) -> ReportingRule {
        var rule = before
        rule.enter(ReportingRule.Work(state.action))
        if self.mayNotify(state, plan) { rule.notify() }
        rule.leave(ReportingRule.Work(state.action), as: outcome)
        return rule
    }

    private static func mayNotify(in region: RegionID, _ plan: Plan) -> Bool {
        plan[region].states.contains { self.mayNotify($0, plan) }
    }

    private static func mayNotify(_ state: PlanState, _ plan: Plan) -> Bool {
        switch state.action {
        case .notify, .approve, .confirm: true
        case .call(let action) where action.regions.reportTo != nil: true
        default: state.asks != nil || state.regions.contains { self.mayNotify(in: $0, plan) }
        }
    }

    /// Whether a wait only confirms the result of a manual run, whose operator sees it fail.
    ///
    /// A broker or a quorum member that stays down endangers its cluster, so its wait needs a notification anyway.
    private static func isFinalCheck(_ index: Int, in region: RuleRegion, _ rules: LintRules) -> Bool {
        !rules.isTriggered && region.loop == nil && region.branch == nil
            && !region.acts.contains { $0.index > index && $0.effect.isMutating }
            && !region.calls.contains { $0.index > index }
            && rules.clusterMembers.isEmpty
    }
}
