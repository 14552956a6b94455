// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension PlanState {
    /// Whether the outcome is the timeout of a wait with its own `if_timed_out: continue`, which is not a failure.
    package func isExpectedTimeout(_ outcome: Outcome) -> Bool {
        guard outcome == .timedOut, case .wait(let action) = self.action else {
            return false
        }
        let routes = self.routes
        return routes.timedOut == routes.succeeded && routes.timedOut != .fail
            && (routes.timedOut != routes.failed || action.statesTimeoutRoute == true)
    }
}
