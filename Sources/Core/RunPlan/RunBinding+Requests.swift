// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension RunBinding {
    /// Whether it is a manual run with an approval before its first change, which may wait beside others of its runbook.
    package var isRequest: Bool {
        guard self.requestedBy != Self.daemonName, self.forcedAt == nil, !self.plan.yieldsLocks else {
            return false
        }
        for state in self.plan[Plan.main].states {
            if case .approve = state.action {
                return true
            }
            if self.plan.mayChange(in: state) {
                return false
            }
        }
        return false
    }

    /// Returns the same request as a new run.
    package func restarted(as run: RunID, because reason: String) -> RunBinding {
        var binding = self
        (binding.run, binding.restart) = (run, RequestRestart(run: self.run, reason: reason))
        return binding
    }
}

/// The cancelled run of a request that has started again, and the reason, which its approvers are told.
package struct RequestRestart: Hashable, Sendable, Codable {
    package let run: RunID
    package let reason: String

    private enum CodingKeys: String, CodingKey {
        case run = "run"
        case reason = "reason"
    }
}

extension Plan {
    fileprivate func mayChange(in state: PlanState) -> Bool {
        state.action.acting?.effect.isMutating == true
            || state.action.regions.contains { self[$0].states.contains(where: self.mayChange) }
    }
}
