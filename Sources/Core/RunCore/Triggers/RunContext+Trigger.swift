// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

extension RunContext {
    /// Whether the run has no reason to go on if its trigger resolves now, during a delay.
    var dependsOnTrigger: Bool {
        !self.isTerse && !self.hasChanged
            && self.actionInProgress == nil && self.plan.needsFiringTrigger
    }

    /// Whether a trigger or a schedule has started the run.
    var isTriggered: Bool {
        self.binding.incident != nil || self.binding.requestedBy == RunBinding.daemonName
    }

    /// Whether a trigger other than a schedule has started it.
    var isRepair: Bool {
        self.isTriggered && !(self.binding.isJob ?? false)
    }

    /// Whether a step that would affect unapproved nodes cancels the run, so that its trigger asks about all of them.
    ///
    /// The author's own route for a refusal comes first.
    func mayAskAgain(insteadOfRefusing step: StepMachine) -> Bool {
        self.isRepair && !self.isTerse && !self.isDryRun
            && !self.hasChanged && self.actionInProgress == nil && !self.wasCancelled && !step.key.isFailureHandling
            && step.planned.state.routes.refused == .fail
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

extension RunMachine {
    /// Whether the main list is paused, or waits for a person's consent to a change.
    ///
    /// A manual step with other steps behind it may be the repair itself, and is no delay.
    var isDelayed: Bool {
        self.isInMain && (self.knowledge.isPaused || self.openGates.contains { self.asksForConsent($0.gate) })
    }

    private func asksForConsent(_ gate: Gate) -> Bool {
        let plan = self.binding.plan
        guard gate.kind == .manualStep,
            let id = self.question(of: gate)?.state,
            case .state(let next) = plan[id].routes.succeeded
        else {
            return gate.kind == .approval
        }
        return plan[id.region].states[next].isChange
    }
}
