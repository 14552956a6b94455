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
        var report = guessing.reportWithOtherValues(explore)
        report.excuseOptionalSteps(of: self.actual.plan)
        guard guessing.assumptions.guesses, !report.isProved, report.exploration.ending != .interrupted else {
            return report
        }
        var plain = VerificationReport(self, explore(self))
        guard !plain.isProved else {
            plain.adoptWarnings(of: report)
            return plain
        }
        report.preferTraces(of: plain)
        if report.violatesLimitByGuess(in: self.actual.plan) {
            let trusting = guessing.assuming { $0.trustsWaits = true }
            report.excuseLimits(thatHoldIn: VerificationReport(trusting, explore(trusting)), of: self.actual.plan)
        }
        return report
    }

    /// Searches with the defaults, and then with each set of other values that opens a part which is still needed.
    ///
    /// A set that opens one is varied in a further value, because a step may need several.
    private func reportWithOtherValues(_ explore: (Verification) -> Exploration) -> VerificationReport {
        var exploration = explore(self)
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

    private func assuming(_ change: (inout Assumptions) -> Void) -> Verification {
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
