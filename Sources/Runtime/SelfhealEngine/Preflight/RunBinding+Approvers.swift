// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
package import SelfhealConfiguration

extension ApproveAction {
    /// Returns the names of the people whom the gate admits.
    package func eligible(among people: [Person]) -> [PersonName] {
        people.filter { person in self.from.contains { person.fits($0) } }.map(\.name)
    }
}

extension RunBinding {
    /// Records the gates that have too few approvers, so that the run does not wait at them.
    package mutating func countApprovers(among people: [Person]) {
        let requester = self.requesterMayApprove ? nil : self.requestedBy
        var shortages: [ApproverShortage] = []
        for case .approve(let gate) in self.plan.states.map(\.state.action) {
            if let shortage = ApproverShortage(at: gate, eligible: gate.eligible(among: people), without: requester),
                !shortages.contains(shortage)
            {
                shortages.append(shortage)
            }
        }
        self.approverShortages = shortages.isEmpty ? nil : shortages
    }

    /// The parameters without those whose values a trigger supplies.
    package var parametersBeforeTrigger: [String: Fact] {
        let ofConditions = self.plan.triggers.flatMap { ($0.parameters ?? []).map(\.name) }
        let ofAlerts = (self.plan.alerts ?? []).flatMap { $0.parameters.map(\.name) }
        return self.parameters.filter { !ofConditions.contains($0.key) && !ofAlerts.contains($0.key) }
    }
}
