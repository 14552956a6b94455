// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A route that asks an operator whether to retry or skip a step, or to abort.
///
/// An abort follows the state's ordinary route, which fails its list.
package struct FailureQuestion: Hashable, Sendable, Codable {
    /// The outcomes after which it is asked.
    package var outcomes: [Outcome]
    /// Empty if any operator may answer.
    package var from: [Approver]
    package var timeout: Milliseconds
    package var channels: [String]
    /// The most retries of one visit of the step.
    package var retries: Int

    package init(outcomes: [Outcome], from: [Approver], timeout: Milliseconds, channels: [String], retries: Int) {
        self.outcomes = outcomes
        self.from = from
        self.timeout = timeout
        self.channels = channels
        self.retries = retries
    }

    private enum CodingKeys: String, CodingKey {
        case outcomes = "outcomes"
        case from = "from"
        case timeout = "timeout"
        case channels = "channels"
        case retries = "retries"
    }
}

extension PlanState {
    package func question(after outcome: Outcome) -> FailureQuestion? {
        self.asks?.first { $0.outcomes.contains(outcome) }
    }

    /// The reason that an operator may never skip this step, or `nil` if they may.
    package var obstacleToSkipping: String? {
        guard let effect = self.action.acting?.effect else {
            return "the step is a check that guards later steps"
        }
        guard effect != .stops, effect != .fences else {
            return "later steps rely on the \(effect == .stops ? "stop" : "fence")"
        }
        return self.require == nil ? nil : "the step has a 'require'"
    }

    /// Whether an operator can let the run continue although the step did not succeed.
    package var mayBeSkippedByOperator: Bool {
        self.asks?.contains { $0.outcomes != [.refused] } ?? false && self.obstacleToSkipping == nil
    }

    /// The users whom the step's gate or its questions address.
    package var addressees: [Approver] {
        (self.action.gate?.from ?? []) + (self.asks ?? []).flatMap(\.from)
    }
}

extension PlanAction {
    /// The question of an `approve` or a `confirm`.
    package var gate: ApproveAction? {
        switch self {
        case .approve(let action), .confirm(let action): action
        default: nil
        }
    }
}

extension [Approver] {
    /// The users who may answer, such as `role:sre, person:ada`.
    package var text: String {
        self.isEmpty ? "any operator" : self.map(\.text).joined(separator: ", ")
    }
}
