// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunVocabulary

/// The results of a search from a set of initial states.
package struct Exploration: Sendable {
    package enum Ending: String, Hashable, Sendable {
        case complete
        /// The search reached its state limit.
        case stateLimit = "state_limit"
        /// The search reached its memory limit.
        case memoryLimit = "memory_limit"
        /// The user stopped the search.
        case interrupted = "interrupted"
    }

    /// The number of expanded states.
    package var states = 0
    /// The number of discovered states, expanded or not, which determines memory use.
    package var found = 0
    package var transitions = 0
    /// The number of distinct run states.
    package var runStates = 0
    /// The number of distinct cluster states.
    package var clusterStates = 0
    package var machineSteps = 0
    package var bytesPerState = 0
    package var ending = Ending.complete
    /// The number of states by total injected faults.
    package var statesByFaults: [Int] = []
    /// The number of states by innermost running step.
    package var statesByStep: [StepName: Int] = [:]
    package var reached: Set<StepName> = []
    /// The steps that decided an action, and their enclosing steps.
    package var acting: Set<StepName> = []
    package var outcomes: Set<RunOutcome> = []
    package var violations: [Property: Trace] = [:]
    var decisions = Decisions()

    init(of explorer: Explorer) {
        for part in explorer.parts {
            self.transitions += part.transitions
            self.runStates += part.runStates.count
            self.machineSteps += part.machineSteps
            self.clusterStates = max(self.clusterStates, part.clusterStates.count)
            self.bytesPerState = max(self.bytesPerState, part.store.bytesPerState)
            self.found += part.store.count
            self.reached.formUnion(part.reached)
            self.acting.formUnion(part.acting)
            self.decisions.formUnion(part.decisions)
            self.outcomes.formUnion(part.outcomes)
            for (budget, count) in part.statesByFaults.enumerated() {
                while self.statesByFaults.count <= budget {
                    self.statesByFaults.append(0)
                }
                self.statesByFaults[budget] += count
            }
            self.statesByStep.merge(part.statesByStep) { $0 + $1 }
        }
        self.states = self.statesByFaults.reduce(0, +)
        switch explorer.ending {
        case .complete: self.ending = .complete
        case .stateLimit: self.ending = .stateLimit
        case .memoryLimit: self.ending = .memoryLimit
        }
        for violation in explorer.violations {
            self.violations[violation.property] = TraceBuilder(explorer).trace(of: violation)
        }
    }

    /// Adds a search of the same runbook with another value of a parameter or a setting.
    mutating func merge(_ other: Exploration, with value: String) {
        self.states += other.states
        self.found += other.found
        self.transitions += other.transitions
        self.runStates += other.runStates
        self.machineSteps += other.machineSteps
        self.ending = other.ending
        self.reached.formUnion(other.reached)
        self.acting.formUnion(other.acting)
        self.outcomes.formUnion(other.outcomes)
        self.decisions.formUnion(other.decisions)
        for (property, var trace) in other.violations where self.violations[property] == nil {
            trace.otherValue = value
            self.violations[property] = trace
        }
    }

    /// Returns the steps with the most states, in descending order.
    package func stepsWithMostStates(_ limit: Int) -> [(step: StepName, states: Int)] {
        self.statesByStep.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(limit).map { ($0.key, $0.value) }
    }

    package var isComplete: Bool {
        self.ending == .complete
    }
}

extension SearchShard {
    /// The number of states by innermost running step.
    fileprivate var statesByStep: [StepName: Int] {
        var counts = [Int](repeating: 0, count: self.runStates.count)
        for index in 0..<self.store.count {
            counts[Int(self.store.key(at: index).runState)] += 1
        }
        var byStep: [StepName: Int] = [:]
        for (runState, count) in zip(self.runStates, counts) {
            if let key = runState.machine.runningSteps.last {
                byStep[self.setting.properties.places.step(key), default: 0] += count
            }
        }
        return byStep
    }
}
