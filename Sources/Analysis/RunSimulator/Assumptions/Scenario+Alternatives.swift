// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// Searches for the assumptions under which a run goes well.
///
/// At first every condition over missing data is true. That may select a branch that gives up, so the search tries
/// alternatives until a run succeeds. It continues from the run that got furthest, and revises its latest assumption first.
extension Scenario {
    /// The maximum number of simulations in one search.
    private static let trialLimit = 48

    /// Returns the scenario with its assumptions fixed, so that every seed uses the same ones.
    ///
    /// The search leaves out the failures of commands and the denials that the scenario injects, or it would avoid them.
    package func fixingAssumptions(for plan: Plan, given: [String: String] = [:]) -> Scenario {
        guard self.assumesSuccess, self.alternatives == nil else {
            return self
        }
        var trial = self
        trial.commandOverrides.removeAll { $0.exit == nil || $0.exit?.status != 0 && !$0.hasStatus }
        trial.people = self.people.map {
            Person(name: $0.name, roles: $0.roles, answer: .grant, after: .always(.seconds(1)))
        }
        var fixed = self
        fixed.alternatives = trial.bestAlternatives(for: plan, given: given)
        return fixed
    }

    private func bestAlternatives(for plan: Plan, given: [String: String]) -> [Alternative] {
        var open: [(alternatives: [Alternative], progress: Int)] = [([], 0)]
        var seen: Set<Set<Alternative>> = []
        var best: (alternatives: [Alternative], rank: Int) = ([], -1)
        for _ in 0..<Self.trialLimit {
            guard let next = open.indices.min(by: { open[$0].progress > open[$1].progress }) else {
                break
            }
            var trial = self
            let taken = open.remove(at: next).alternatives
            trial.alternatives = taken
            guard let (result, log) = Simulation.trial(of: plan, in: trial, given: given) else {
                break
            }
            let isIdle = result.outcome == .notNeeded
            guard !result.isSuccessful || isIdle else {
                return taken
            }
            // A run that acts and fails says more than one that finds nothing to do.
            let rank = result.hasActed && !isIdle ? 2 : isIdle ? 1 : 0
            best = rank > best.rank ? (taken, rank) : best
            for alternative in log.harmlessAlternatives(afterHarm: !result.harms.isEmpty)
            where !taken.contains(alternative) {
                // Typical servers that need nothing are a true result, for which the default scenario adds a fault.
                if case .isAtypical = alternative, isIdle {
                    continue
                }
                if seen.insert(Set(taken + [alternative])).inserted {
                    open.append((taken + [alternative], log.progress))
                }
            }
        }
        return best.alternatives
    }
}
