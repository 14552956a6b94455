// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary

/// The state of a run according to its stored decisions, which no rule of the core affects.
package struct RecordedState: Sendable {
    /// The number of entries that it has taken.
    package private(set) var count = 0
    package private(set) var outcome: RunOutcome?
    package private(set) var reason = ""
    package private(set) var summary: EndingSummary?
    package private(set) var position = RunPosition()
    package private(set) var isPaused = false
    package private(set) var openGates: [Gate] = []
    /// The running steps, in the order in which they were entered.
    package private(set) var runningSteps: [StepKey] = []
    /// The first record whose decisions are unknown, if the run was converted and has one.
    package private(set) var gap: RunDifference?
    /// The nodes that the run has out of service, each with the step that took it out.
    private(set) var heldNodes: [NodeName: StepKey] = [:]
    /// The targets of each running step that were waiting for their turn, and those that have begun since.
    private var targets: [StepKey: (later: [NodeName], begun: Set<NodeName?>)] = [:]

    package init() {}

    /// The targets that each running step has still to begin, in order.
    package var laterTargets: [StepKey: [NodeName]] {
        self.targets.mapValues { later, begun in later.filter { !begun.contains($0) } }
    }

    package mutating func add(_ entry: JournalEntry) {
        self.count += 1
        if let gap = entry.gap {
            self.gap = RunDifference(record: self.count, text: gap)
            (self.runningSteps, self.isPaused) = ([], false)
        }
        for effect in entry.effects {
            self.add(effect)
        }
        if let position = entry.position {
            (self.position, self.isPaused) = (position, position.pause != nil)
            self.targets.merge(position.laterTargets.mapValues { ($0, []) }) { $1 }
        }
    }

    private mutating func add(_ effect: RunEffect) {
        switch effect {
        case .act(let action): self.targets[action.step]?.begun.insert(action.target)
        case .note(.targetEnded(let step, let target, _, _)): self.targets[step]?.begun.insert(target)
        case .openGate(let gate): self.openGates = self.openGates.filter { $0.step != gate.step } + [gate]
        case .closeGate(let step): self.openGates.removeAll { $0.step == step }
        case .note(.entered(let step, _, _)): self.runningSteps.append(step)
        case .note(.left(let step, _, _)):
            self.runningSteps.removeAll { $0 == step }
            self.targets[step] = nil
        case .note(.paused): self.isPaused = true
        case .note(.unpaused): self.isPaused = false
        case .note(.tookDown(let node, let step)): self.heldNodes[node] = step
        case .note(.returned(let node)): self.heldNodes[node] = nil
        case .note(.summary(let summary)): self.summary = summary
        case .finish(let outcome, let reason):
            (self.outcome, self.reason, self.isPaused) = (outcome, reason, false)
            (self.openGates, self.runningSteps, self.targets) = ([], [], [:])
        case .observe, .probe, .inquire, .stop, .notify, .note: break
        }
    }
}
