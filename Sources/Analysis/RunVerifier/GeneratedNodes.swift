// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// Verifies a runbook without a configuration, on as many generated nodes as it needs.
///
/// A role starts with three nodes if the runbook stops or drains them, and otherwise with one. There are more if that leaves
/// a step unexercised, and fewer if three are too many for the model or for a proof.
package struct GeneratedNodes {
    private let plan: Plan
    private let parameters: [String: Fact]
    private let counts: [String: Int]
    private let assumptions: Assumptions

    package init(_ plan: Plan, parameters: [String: Fact], counts: [String: Int], assumptions: Assumptions) {
        (self.plan, self.parameters, self.counts, self.assumptions) = (plan, parameters, counts, assumptions)
    }

    /// Returns the report on the size that suits the runbook best; `explore` runs one search.
    package func report(
        _ explore: (Verification) -> Exploration = { $0.explore() }
    ) throws(Verification.Refusal) -> VerificationReport {
        let first: Verification
        if let fitting = [3, 2].lazy.compactMap({ try? self.verification(outageSize: $0) }).first {
            first = fitting
        } else {
            first = try self.verification(outageSize: 1)
        }
        var report = first.report(explore)
        if report.hasUnexercisedParts, let larger = try? self.verification(outageSize: 3, plainSize: 3),
            larger.rules.kinds.count > report.nodes
        {
            report = larger.report(explore)
        }
        guard !report.isProved, report.firstTrace == nil, report.exploration.ending != .interrupted,
            let smaller = try? self.verification(outageSize: 1), smaller.rules.kinds.count < first.rules.kinds.count,
            case var proof = smaller.report(explore), proof.isProved
        else {
            return report
        }
        proof.qualify(byLargerModel: report)
        return proof
    }

    private func verification(outageSize: Int, plainSize: Int = 1) throws(Verification.Refusal) -> Verification {
        let inventory = SyntheticInventory.make(
            for: self.plan,
            parameters: self.parameters,
            counts: self.counts,
            kafka: self.assumptions.kafka,
            plainSize: plainSize,
            outageSize: outageSize
        )
        return try Verification(
            self.plan,
            parameters: self.parameters,
            inventory: inventory,
            assumptions: self.assumptions
        )
    }
}
