// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

extension PlannedStep {
    /// Returns the maximum number of times that one visit waits for fresh node facts, besides its verb's own probes.
    ///
    /// Probes repeated because of a command in another branch or iteration are not counted.
    func maxProbeRounds(onTargets targets: Int, in plan: Plan) -> Int {
        func probeRounds(for expression: Expression?) -> Int {
            expression?.reads.isEmpty ?? true ? 0 : 1
        }
        let before = probeRounds(for: self.state.when) + probeRounds(for: self.preparedExpressions(in: plan).first)
        guard case .wait(let action) = self.state.action else {
            return before + probeRounds(for: self.state.require) * targets * (self.state.retry?.attempts ?? 1)
        }
        // All probes but the last fall within its timeout.
        return before + probeRounds(for: action.until)
    }

    /// Returns the expressions that are evaluated when the step starts.
    ///
    /// For a gate, these determine the nodes that later steps affect.
    func preparedExpressions(in plan: @autoclosure () -> Plan) -> [Expression] {
        guard case .approve = self.state.action else {
            return self.readsAtEntry
        }
        return self.readsAtEntry + self.reach(in: plan()).expressions()
    }
}
