// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Feeds a plan's routes to ``ApprovalRule``.
struct ApprovalWalk {
    private struct Summary {
        var violations: Set<StepName> = []
        /// The histories with which the list can succeed.
        var successes: Set<ApprovalRule> = []
    }

    private let plan: Plan
    private var summaries: [RegionID: [ApprovalRule: Summary]] = [:]

    /// Returns the runbook's own steps that violate the rule on some route.
    static func violations(in plan: Plan) -> Set<StepName> {
        var walk = Self(plan: plan)
        let lists = [Plan.main, plan.onFailure, plan.finally].compactMap { $0 }
        return Set(lists.flatMap { walk.summary(of: $0, after: ApprovalRule()).violations })
    }

    private mutating func summary(of region: RegionID, after rule: ApprovalRule) -> Summary {
        if let known = self.summaries[region]?[rule] {
            return known
        }
        var summary = Summary()
        let states = self.plan[region].states
        let endings = states.walk(with: rule) { self.advance($2, over: states[$0], as: $1, &summary.violations) }
        summary.successes = Set(endings.filter { [.succeeded, .notNeeded].contains($0.ending.outcome) }.map(\.history))
        self.summaries[region, default: [:]][rule] = summary
        return summary
    }

    private mutating func advance(
        _ before: ApprovalRule,
        over state: PlanState,
        as outcome: Outcome,
        _ violations: inout Set<StepName>
    ) -> [ApprovalRule] {
        // A condition may test whether a further approval was refused, which only `verify` can evaluate.
        let isRevoked = before.isRefused && !before.grants.isEmpty
        if isRevoked, state.when != nil || state.require != nil || state.action.verb == "choose" {
            return []
        }
        let cleanup = self.plan.cleanup(of: state)?.action.effect
        for case (let effect?, let isReversal) in [(state.action.effect, false), (cleanup, true)]
        where before.violation(by: effect, isReversal: isReversal) != nil {
            violations.insert(state.step)
        }
        switch state.action {
        case .approve:
            var rule = before
            rule.closeGate(as: outcome)
            return [rule]
        case .call(let action) where outcome == .succeeded:
            // The called runbook's own gates count. The caller must gate any remaining action.
            let called = self.summary(of: action.regions.main, after: before)
            violations.formUnion(called.violations.isEmpty ? [] : [state.step])
            return Array(called.successes)
        case .forEach, .parallel:
            for region in state.action.regions {
                violations.formUnion(self.summary(of: region, after: before).violations)
            }
            // The text does not show whether a gate inside it was asked.
            return isRevoked ? [] : [before]
        default: return [before]
        }
    }
}
