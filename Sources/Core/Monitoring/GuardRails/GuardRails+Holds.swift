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
    /// A condition also waits for settling nodes, because their health may be what has fired it.
    func obstruction(
        of runbook: WatchedRunbook,
        given: [String: Fact],
        isForCondition: Bool,
        at moment: Instant
    ) -> Obstruction? {
        guard !self.held.isEmpty, runbook.plan.autonomy != .observe, runbook.plan.skipsHeld != true else {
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
        let held = nodes.filter { isForCondition ? self.held.excuse(of: $0) != nil : self.held.active[$0] != nil }
        if let node = held.min(), let text = self.held.text(of: node, at: moment) {
            let isBrief = self.held.active[node].map { $0.run != nil } ?? true
            return Obstruction(text: "it may change a held node: \(text)", isBrief: isBrief, hasLapsed: false)
        }
        guard let node = nodes.filter({ self.held.lapsed[$0] != nil }).min(), let hold = self.held.lapsed[node] else {
            return nil
        }
        let text =
            "\(hold.text(for: node, at: moment)), and may be half upgraded or fenced ('\(Hold.release(of: node))' "
            + "releases it)"
        return Obstruction(text: text, isBrief: false, hasLapsed: true)
    }

    /// Returns the unreachable and the monitored nodes, without the unreachable ones that a hold explains.
    static func reachability(_ health: HealthModel, of watched: Int, held: HeldNodes) -> (unseen: Int, all: Int) {
        let unseen = health.count(.unknown)
        guard unseen * 2 > watched, !held.isEmpty else {
            return (unseen, watched)
        }
        let explained = held.excused.keys.count { health.health(of: $0) == .unknown }
        return (unseen - explained, watched - explained)
    }
}
