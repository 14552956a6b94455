// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

extension RunContext {
    /// Whether the run has no reason to go on if its trigger resolves now, during a delay.
    var dependsOnTrigger: Bool {
        self.binding.followsThirdRules && !self.isTerse && !self.hasChanged && self.actionInProgress == nil
            && self.plan.needsFiringTrigger
    }

    /// Whether a trigger or a schedule has started the run.
    var isTriggered: Bool {
        self.binding.incident != nil || self.binding.requestedBy == RunBinding.daemonName
    }
}

extension Plan {
    /// Whether a delayed first change needs its trigger to fire still.
    ///
    /// A runbook that reads `run.trigger_resolved` decides that itself. So does one for a mass failure or a failover, whose
    /// trigger resolves when a single node answers for a moment.
    var needsFiringTrigger: Bool {
        !self.isForMassFailure && !self.spansClusters && !self.readsTriggerResolved
    }

    private var readsTriggerResolved: Bool {
        self.states.contains { _, state in
            (state.preparedExpressions + [state.when, state.require].compactMap { $0 }).contains { expression in
                expression.cel.referencedPaths.contains { $0.path == ["run", "trigger_resolved"] }
            }
        }
    }
}
