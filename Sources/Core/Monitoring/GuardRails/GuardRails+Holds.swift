// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Applies the holds to a triggered start.
extension GuardRails {
    /// The hold that is in the way of a start.
    struct Obstruction {
        let text: String
        /// Whether it usually ends soon, because it belongs to a run or has just ended.
        let isBrief: Bool
        /// Whether it has lapsed, so that an approval overcomes it.
        let hasLapsed: Bool
    }

    /// Returns the hold on a node that a run with these parameters may change, an active one first.
    ///
    /// A condition also waits for a grace period, because the health in it may be what has fired it.
    func obstruction(
        of runbook: WatchedRunbook,
        given: [String: Fact],
        isForCondition: Bool,
        at moment: Instant
    ) -> Obstruction? {
        let (planned, leftDown) = (self.nodes.all(.underWork), self.nodes.all(.leftDown))
        // A held node cannot fire a condition, but in a window any node may have.
        for node in isForCondition ? planned.intersection(runbook.scope).sorted() : [] {
            if let window = self.nodes[node].window {
                return Obstruction(text: window.text, isBrief: true, hasLapsed: false)
            }
        }
        guard !planned.isEmpty || !leftDown.isEmpty, runbook.plan.autonomy != .observe, runbook.plan.skipsHeld != true
        else {
            return nil
        }
        let binding = RunBinding(
            run: "triggered",
            plan: runbook.plan,
            parameters: runbook.parameters.merging(given) { $1 },
            inventory: self.inventory,
            requestedBy: "selfheal"
        )
        let nodes = binding.nodesThatMayChange
        for node in nodes.intersection(planned).sorted() {
            guard let work = self.nodes[node].hold, isForCondition || work.graceEnd == nil else {
                continue
            }
            let text = "it may change a held node: \(work.text)"
            return Obstruction(text: text, isBrief: work.claim != nil || work.graceEnd != nil, hasLapsed: false)
        }
        guard let node = nodes.intersection(leftDown).min(), let lapse = self.nodes[node].leftDownBy else {
            return nil
        }
        let text = "\(lapse), and may be half upgraded or fenced ('\(Hold.release(of: node))' releases it)"
        return Obstruction(text: text, isBrief: false, hasLapsed: true)
    }
}
