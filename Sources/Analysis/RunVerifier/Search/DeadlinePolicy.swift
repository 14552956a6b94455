// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Determines whether deadlines can pass, which is a nondeterministic choice and does not depend on the search's clock.
struct DeadlinePolicy: Sendable {
    enum Chance: Sendable {
        case never
        /// The deadline can pass only during an engine crash.
        case afterCrash
        case always
    }

    /// The main-list steps by whose end the run can have exceeded its deadline, counting all timeouts and retries.
    private let late: Set<StepName>
    private let crash: Chance
    /// The deadlines as the runbook states them, for reports.
    private let runDeadline: Milliseconds?
    private let stepDeadlines: [StepName: Milliseconds]

    init(_ preview: PlanPreview, _ plan: Plan, _ assumptions: Assumptions) {
        self.runDeadline = plan.deadline
        let deadlines = plan.states.compactMap { _, state -> (StepName, Milliseconds)? in
            var called: Milliseconds?
            if case .call(let action) = state.action {
                called = action.regions.deadline
            }
            return [state.deadline, called].compactMap { $0 }.min().map { (state.step, $0) }
        }
        self.stepDeadlines = Dictionary(deadlines) { min($0, $1) }
        if assumptions.crashes == 0 {
            self.crash = .never
        } else {
            self.crash = assumptions.isReduced ? .afterCrash : .always
        }
        guard let deadline = plan.deadline, preview.worst > deadline else {
            self.late = []
            return
        }
        let states = plan[Plan.main].states
        let names = states.map(\.step)
        let isForward = states.enumerated().allSatisfy { index, state in state.destinations.allSatisfy { $0 > index } }
        guard assumptions.isReduced, isForward else {
            self.late = Set(names)
            return
        }
        var worst: [StepName: Milliseconds] = [:]
        for step in preview.steps where step.region == Plan.main && !step.isUndo {
            worst[step.state.step] = step.worst
        }
        var arrival = [Milliseconds](repeating: .zero, count: states.count)
        var late: Set<StepName> = []
        for (index, state) in states.enumerated() {
            let end = arrival[index] + (worst[state.step] ?? preview.worst)
            if end > deadline {
                late.insert(state.step)
            }
            for next in state.destinations {
                arrival[next] = max(arrival[next], end)
            }
        }
        self.late = late
    }

    func length(of deadline: RunMachine.Deadline) -> Milliseconds? {
        deadline.step.map { self.stepDeadlines[$0.stepName] } ?? self.runDeadline
    }

    func chance(of deadline: RunMachine.Deadline, _ machine: RunMachine) -> Chance {
        // A step's time bound is capped by its own deadline, so we can only assume that it may pass.
        guard deadline.step == nil else {
            return .always
        }
        // An operator may take arbitrarily long to resolve a doubt.
        guard machine.doubts.isEmpty else {
            return .always
        }
        let isLate = machine.runningSteps.first.map { self.late.contains($0.stepName) } ?? false
        return isLate ? .always : self.crash
    }
}
