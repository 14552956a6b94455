// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// Decides whether enough eligible approvers have approved one exact action.
///
/// ```
///              quorum reached
///     open ───────────────────▶ granted
///       │  denied, or no quorum by the deadline
///       └─────────────────────▶ refused
/// ```
///
/// One denial closes the gate. A vote counts if the voter is eligible, did not request the run (unless that is
/// allowed), has not voted yet, and quotes the digest of what the gate shows. The first approval chooses the gate's
/// inputs, and later ones must carry the same values. The step machine removes the gate when the run is cancelled.
///
/// A manual step and the question after a failure use the same rules with one vote, which the requester may cast.
package struct ApprovalGate: Hashable, Sendable {
    package enum Answer: Hashable, Sendable {
        case counted(have: Int)
        case granted(by: [PersonName])
        /// One vote has closed the gate without agreeing.
        case denied(by: PersonName)
        /// The vote arrived after the deadline but before the timer fired, because the engine was suspended.
        case tooLate
        case ignored(VoteRefusal)
    }

    package internal(set) var gate: Gate
    private let requester: PersonName
    private let requesterMayApprove: Bool
    private var granted: [PersonName] = []
    /// The inputs of the approvals so far.
    package private(set) var agreed: [InputValue] = []
    /// The values that were visible when the gate opened, with which approvers see the commands.
    var scopes: [Scope] = []

    package init(gate: Gate, requester: PersonName, requesterMayApprove: Bool) {
        precondition(gate.needed > 0, "the compiler rejects a gate that needs nobody")
        self.gate = gate
        self.requester = requester
        self.requesterMayApprove = requesterMayApprove
    }

    package var grantedBy: [PersonName] {
        self.granted
    }

    package mutating func handle(_ vote: Vote, at moment: Instant) -> Answer {
        guard moment < self.gate.deadline else {
            return .tooLate
        }
        self.void(vote.voided)
        if let refusal = self.refusal(of: vote) {
            return .ignored(refusal)
        }
        guard vote.decision.takesInputs else {
            return .denied(by: vote.person)
        }
        guard let values = try? self.gate.values(of: vote.inputs) else {
            return .ignored(.invalidInputs)
        }
        guard self.granted.isEmpty || values == self.agreed else {
            return .ignored(.otherInputs)
        }
        self.agreed = values
        self.granted.append(vote.person)
        return self.granted.count >= self.gate.needed ? .granted(by: self.granted) : .counted(have: self.granted.count)
    }

    /// Withdraws the approvals of these people.
    package mutating func void(_ people: [PersonName]) {
        self.granted.removeAll(where: people.contains)
        self.agreed = self.granted.isEmpty ? [] : self.agreed
    }

    /// Returns the reason that a vote would not count, apart from its inputs.
    package func refusal(of vote: Vote) -> VoteRefusal? {
        guard vote.digest == self.gate.digest else {
            return .otherDigest
        }
        guard self.gate.answers.contains(vote.decision) else {
            return .notOffered
        }
        let isApproval = self.gate.kind == .approval
        guard self.gate.from.contains(where: { Self.admits($0, vote) }) || self.gate.from.isEmpty && !isApproval else {
            return isApproval ? .notAnApprover : .notAsked
        }
        guard vote.person != self.requester || self.requesterMayApprove || !isApproval else {
            return .ownRequest
        }
        // An approver may change their mind: a denial always counts, but a second approval does not.
        return vote.decision == .granted && self.granted.contains(vote.person) ? .duplicate : nil
    }

    private static func admits(_ approver: Approver, _ vote: Vote) -> Bool {
        switch approver {
        case .role(let role): vote.roles.contains(role)
        case .person(let person): vote.person == person
        }
    }
}

/// The reason that a vote did not count.
package enum VoteRefusal: String, Hashable, Sendable, CaseIterable {
    case otherDigest = "its digest does not match the open approval"
    case notAnApprover = "they are not an eligible approver"
    case notAsked = "the step does not ask them"
    case notOffered = "the step does not offer that answer"
    case ownRequest = "they requested the run"
    case duplicate = "they have already voted"
    case invalidInputs = "its inputs are missing or invalid"
    case otherInputs = "its inputs differ from those of the earlier approvals"
    case gateNotOpen = "that step is not waiting for approval"
}
