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
    /// The maximum number of other values of parameters and settings that are searched.
    private static let otherValueLimit = 8

    /// Verifies the runbook. `explore` runs one search.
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

    private func reportWithOtherValues(_ explore: (Verification) -> Exploration) -> VerificationReport {
        var exploration = explore(self)
        var report = VerificationReport(self, exploration)
        var tried: [String] = []
        while exploration.isComplete, tried.count < Self.otherValueLimit,
            let (value, other) = self.otherValue(opening: report.ruledOut, besides: tried)
        {
            tried.append(value.text)
            exploration.merge(explore(other), with: value.text)
            report = VerificationReport(self, exploration)
        }
        report.otherValues = tried
        return report
    }

    private func otherValue(
        opening parts: Set<StaticPaths.Part>,
        besides tried: [String]
    ) -> (OtherValue, Verification)? {
        guard !parts.isEmpty else {
            return nil
        }
        let plan = StepLocations(self.binding.plan).plan
        for value in OtherValue.all(for: Exemptions(plan, self).defaults, in: plan) where !tried.contains(value.text) {
            if let other = value.applied(to: self),
                !Exemptions(StepLocations(other.binding.plan).plan, other).pathsWithDefaults.parts.isDisjoint(
                    with: parts
                )
            {
                return (value, other)
            }
        }
        return nil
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
