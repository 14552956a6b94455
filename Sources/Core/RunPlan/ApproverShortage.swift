// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A gate's need for more approvals than the configured people can give.
package struct ApproverShortage: Hashable, Sendable, Codable {
    package let from: [Approver]
    package let needed: Int
    /// The number of people whom the gate admits, including the requester.
    package let eligible: Int
    /// Set if there would be enough approvers with the requester.
    package let requester: PersonName?

    /// Returns `nil` if enough of the eligible people may vote; `requester` is `nil` if all of them may.
    package init?(at gate: ApproveAction, eligible: [PersonName], without requester: PersonName?) {
        let voters = eligible.filter { $0 != requester }
        guard voters.count < gate.needed else {
            return nil
        }
        self.from = gate.from
        self.needed = gate.needed
        self.eligible = eligible.count
        self.requester = eligible.count < gate.needed ? nil : requester
    }

    /// The need and the number of approvers, as a clause that follows the name of a step.
    package var need: String {
        "needs \(self.needed.counted("approval")) from \(self.from.text), but the configuration has "
            + self.eligible.counted("eligible approver")
    }

    /// The ``need``, with the requester if they are the cause.
    package var text: String {
        guard let requester = self.requester else {
            return self.need
        }
        return "\(self.need), including the requester \(requester), who may not approve their own run"
    }

    package var remedy: String {
        self.requester == nil
            ? "add more people with that role, or lower 'needed'"
            : "add an approver, ask a user who is not an approver to start the run, or set "
                + "'security: { requester_may_approve: true }'"
    }

    private enum CodingKeys: String, CodingKey {
        case from = "from"
        case needed = "needed"
        case eligible = "eligible"
        case requester = "requester"
    }
}

extension RunBinding {
    /// Returns the shortage of the gate that needs these approvals, or `nil` if it had enough approvers at the start.
    package func shortage(of needed: Int, from approvers: [Approver]) -> ApproverShortage? {
        self.approverShortages?.first { $0.needed == needed && $0.from == approvers }
    }
}
