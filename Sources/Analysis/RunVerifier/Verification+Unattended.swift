// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Searches the paths that a run takes only if it began without an approval.
///
/// The engine's refusal of a command for lack of evidence needs no search of its own: any command may be unsent.
extension Verification {
    private static let flags: [(path: String, start: RunBinding.EvidenceStart)] = [
        ("run.unattended_repairs", .unattendedRepairs), ("run.unattended", .automatic),
    ]

    /// Adds a search for each of the flags on which the plan decides, and returns their descriptions.
    func exploreUnattended(into merged: inout Exploration, _ explore: (Verification) -> Exploration) -> [String] {
        let deciding = self.actual.plan.states.flatMap { $0.state.conditions + $0.state.lists }
        var searched: [String] = []
        for (path, start) in Self.flags where merged.isComplete && deciding.contains(where: { $0.cel.reads(path) }) {
            var found = explore(self.assuming { $0.kafka.onEvidence = start })
            let waived = found.violations.keys.filter { self.passedOver(in: $0) != nil }
            found.violations = found.violations.filter { !waived.contains($0.key) }
            merged.merge(found, with: path)
            let steps = Set(waived.compactMap(self.passedOver)).sorted().map { "'\($0)'" }
            searched.append(path + (steps.isEmpty ? "" : ", which passes over \(steps.joined(separator: ", "))"))
        }
        return searched
    }

    /// Returns the first step of a `before` whose author lets unattended runs skip it.
    private func passedOver(in property: Property) -> StepName? {
        let plan = self.actual.plan
        guard case .own(let index) = property, case .before(let first, _) = plan.properties[index],
            let when = plan.states.first(where: { $0.state.step == first })?.state.when
        else {
            return nil
        }
        return Self.flags.contains { when.cel.reads($0.path) } ? first : nil
    }
}
