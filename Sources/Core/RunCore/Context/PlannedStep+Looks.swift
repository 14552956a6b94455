// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

extension PlannedStep {
    /// How often one visit may have to wait for fresh facts of nodes, besides what its verb asks.
    ///
    /// Not counted is a look that is made again because a command of another branch or iteration came in between.
    func mostLooks(onTargets targets: Int, in plan: Plan) -> Int {
        func looks(for expression: Expression?) -> Int {
            expression?.reads.isEmpty ?? true ? 0 : 1
        }
        let before = looks(for: self.state.when) + looks(for: self.preparedExpressions(in: plan).first)
        guard case .wait(let action) = self.state.action else {
            return before + looks(for: self.state.require) * targets * (self.state.retry?.attempts ?? 1)
        }
        // All but the last one lie within its time-out.
        return before + looks(for: action.until)
    }

    /// What decides when the step begins; at a gate it is what the steps behind it would touch.
    func preparedExpressions(in plan: @autoclosure () -> Plan) -> [Expression] {
        guard case .approve = self.state.action else {
            return self.readsAtEntry
        }
        return self.readsAtEntry + self.reach(in: plan()).expressions()
    }
}
