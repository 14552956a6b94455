// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Combines several searches into one report.
///
/// The first search guesses at the data that the model lacks. It is repeated with other values of the parameters whose
/// defaults rule out steps. Guesses can lead to paths that no real system takes, so a counterexample with a guess is
/// then checked against a search without guesses.
extension Verification {
    /// The maximum number of other sets of values that are searched.
    private static let otherValueLimit = 8

    /// Verifies the runbook; `explore` runs one search.
    package func report(_ explore: (Verification) -> Exploration = { $0.explore() }) -> VerificationReport {
        let guessing = self.assuming {
            $0.guesses = !LackedData(self.actual.plan, isConfigured: $0.isConfigured).fields.isEmpty
        }
        var (base, report) = guessing.reportWithEachKind(explore)
        report.excuseOptionalSteps(of: self.actual.plan)
        guard guessing.assumptions.guesses, !report.isProved, report.exploration.ending != .interrupted else {
            return report
        }
        base = base.assuming { $0.guesses = false }
        var plain = VerificationReport(base, base.exploreEachKind(explore).merged)
        guard !plain.isProved else {
            plain.adoptWarnings(of: report)
            return plain
        }
        report.preferTraces(of: plain)
        if report.violatesLimitByGuess(in: self.actual.plan) {
            let trusting = base.assuming { ($0.guesses, $0.trustsWaits) = (true, true) }
            report.excuseLimits(thatHoldIn: VerificationReport(trusting, explore(trusting)), of: self.actual.plan)
        }
        return report
    }

    private func reportWithEachKind(_ explore: (Verification) -> Exploration) -> (Verification, VerificationReport) {
        let (base, merged, others) = self.exploreEachKind(explore)
        var report = base.reportWithOtherValues(after: merged, explore)
        report.otherValues = others + report.otherValues
        return (base, report)
    }

    /// Searches with each kind of node for each `node` parameter that the user has not given.
    ///
    /// The values that reach the most steps become the base of the report, and the others are named as `NAME=VALUE`.
    private func exploreEachKind(
        _ explore: (Verification) -> Exploration
    ) -> (base: Verification, merged: Exploration, others: [String]) {
        let plan = self.actual.plan
        var (base, merged, others) = (self, explore(self), [String]())
        for parameter in plan.parameters where parameter.defaultValue == nil {
            let path = Selection.name(ofParameter: parameter.name)
            guard !self.assumptions.givenValues.contains(path), let first = base.actual.parameters[parameter.name]
            else {
                continue
            }
            var (current, reached) = (OtherValue(path: path, value: first), merged.reached.count)
            for node in plan.kinds(of: parameter, in: self.actual.inventory) where node.text != first.text {
                var value = OtherValue(path: path, value: .string(node.text))
                guard merged.isComplete, let other = base.with([value]) else {
                    continue
                }
                var found = explore(other)
                if found.isComplete, found.reached.count > reached {
                    (base, reached) = (other, found.reached.count)
                    swap(&found, &merged)
                    swap(&value, &current)
                }
                merged.merge(found, with: value.text)
                others.append(value.text)
            }
        }
        others += base.exploreUnattended(into: &merged, explore)
        return (base, merged, others)
    }

    /// Continues a search of the defaults with each set of other values that opens a part which is still needed.
    ///
    /// A set that opens one is varied in a further value, because a step may need several.
    private func reportWithOtherValues(
        after first: Exploration,
        _ explore: (Verification) -> Exploration
    ) -> VerificationReport {
        var exploration = first
        var report = VerificationReport(self, exploration)
        guard report.hasUnexercisedParts else {
            return report
        }
        let plan = StepLocations(self.binding.plan).plan
        let defaults = Exemptions(plan, self).defaults
        let known = Set(
            plan.parameters.map { "parameters.\($0.name)" } + plan.allSettings.map { "settings.\($0.setting.name)" }
        )
        let wellFormed = OtherValue.wellFormed(for: defaults, in: self.actual)
        let singles = OtherValue.all(
            for: defaults.filter { path in !wellFormed.contains { $0.path == path } },
            in: plan
        )
        var queue = ((wellFormed.isEmpty ? [] : [wellFormed]) + singles.map { wellFormed + [$0] })[...]
        var tried: [String] = []
        while exploration.isComplete, report.hasUnexercisedParts, tried.count < Self.otherValueLimit,
            let values = queue.popFirst()
        {
            let needed = report.ruledOut
            let isFirst = values.count == wellFormed.count
            let text = values.map(\.text).sorted().joined(separator: ", ")
            guard isFirst || !needed.isEmpty, !tried.contains(text), let other = self.with(values) else {
                continue
            }
            let parts = StaticPaths(StepLocations(other.binding.plan).plan, other, knowing: known).parts
            guard isFirst || !parts.isDisjoint(with: needed) else {
                continue
            }
            tried.append(text)
            queue += isFirst ? [] : singles.map { single in values.filter { $0.path != single.path } + [single] }
            exploration.merge(explore(other), with: text)
            report = VerificationReport(self, exploration)
        }
        report.otherValues = tried
        return report
    }

    func assuming(_ change: (inout Assumptions) -> Void) -> Verification {
        var assumptions = self.assumptions
        change(&assumptions)
        guard assumptions != self.assumptions else {
            return self
        }
        let (plan, parameters) = (self.actual.plan, self.actual.parameters)
        // Nothing that can refuse a verification depends on these assumptions.
        return
            (try? Verification(plan, parameters: parameters, inventory: self.actual.inventory, assumptions: assumptions))
            ?? self
    }
}
