// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Tracks the commands that a dry run did not send, and finds the point at which the run would depend on their results.
package struct AssumedResults: Sendable {
    private let plan: Plan
    /// The steps whose commands are assumed to succeed, in order.
    package private(set) var steps: [StepName] = []
    /// The same, with the loops, branches and calls around them, whose outcomes follow from theirs.
    private var dependents: Set<StepName> = []

    package init(in plan: Plan) {
        self.plan = plan
    }

    /// Returns a successful report whose output and status are unknown to expressions, unless the output is given.
    package mutating func assumeSuccess(of act: Action, printing output: String? = nil) -> CommandReport {
        if !self.steps.contains(act.step.stepName) {
            self.steps.append(act.step.stepName)
        }
        if let output {
            return CommandReport(.exited(status: act.successStatus), standardOutput: output)
        }
        self.dependents.formUnion(act.step.names)
        var report = CommandReport(.exited(status: act.successStatus))
        report.isAssumed = true
        return report
    }

    /// The step whose assumed result decides a branch, a target or a command of `step`.
    package func result(neededBy step: StepKey) -> StepName? {
        var reads = StateReads()
        for (id, state) in self.plan.states where state.step == step.stepName {
            reads.join(StateReads(entryTo: state, id))
            reads.join(StateReads(workOf: state, id))
        }
        return self.dependents.sorted().first { reads.steps[$0.text] != nil || reads.steps[""] != nil }
    }

    /// Whether the action is a check: it only reads, and the run continues elsewhere if it fails.
    package func isBranching(on act: Action) -> Bool {
        !act.effectClass.isMutating
            && self.plan.states.contains { _, state in
                act.step.names.contains(state.step) && ![.fail, state.routes.succeeded].contains(state.routes.failed)
            }
    }
}

extension CommandReport {
    static let assumedReason = "not executed in a dry run"
}
