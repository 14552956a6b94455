// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
package import RunVocabulary

/// A counterexample: the path to a violation, replayed from its initial state.
package struct Trace: Sendable {
    package struct Line: Hashable, Sendable {
        package var at: Instant
        /// The line in the runbook, or `nil` for a cluster event.
        package var line: Int?
        /// The called runbook that the line belongs to.
        package var runbook: String?
        package var text: String
        /// Whether it is an injected fault.
        package var isInjectedFault = false
        /// Lines of the lowest importance are left out first.
        var importance = 1
    }

    package var lines: [Line]
    package var violation: String
    package var budget: FaultBudget
    /// The visited steps, for a diagram.
    package var path: [StepName]
    /// Whether a fresh machine that received the same events matched the search at every step.
    package var isFaithful: Bool
    /// Whether the replay ended in the same finding.
    package var isConfirmed: Bool
    /// How the trace differs in the simulator, or `nil` if it reaches the same violation there.
    package var simulatorDifference: String?
    /// The guesses about data that the model lacks, which the path needs.
    package var guesses: [String] = []
    /// The value of a parameter or a setting that the path needs, as `NAME=VALUE`, if it is not the default.
    package var otherValue: String?
    package var help: String?
    /// The step to change, for a warning.
    var spot: StepLocations.Spot?
    /// The first step on the path that does not succeed, with its outcome.
    var failure: String?
    /// The cost of the trace.
    ///
    /// Lower is better.
    let weight: SearchQueue.Layer

    /// The maximum number of lines, including the violation.
    package static let lineLimit = 15

    init(
        lines: [Line],
        violation: String,
        budget: FaultBudget,
        path: [StepName],
        isFaithful: Bool,
        isConfirmed: Bool,
        simulatorDifference: String?,
        weight: SearchQueue.Layer
    ) {
        self.lines = Self.shortened(lines)
        self.violation = violation
        self.budget = budget
        self.path = path
        self.isFaithful = isFaithful
        self.isConfirmed = isConfirmed
        self.simulatorDifference = simulatorDifference
        self.weight = weight
    }

    /// Omits the least important lines, earliest first, and notes the omission.
    private static func shortened(_ lines: [Line]) -> [Line] {
        var kept = lines
        var isCut = false
        for importance in 0...2 {
            var index = 0
            while kept.count > self.lineLimit - 2, index < kept.count {
                if kept[index].importance <= importance {
                    kept.remove(at: index)
                    isCut = true
                } else {
                    index += 1
                }
            }
        }
        let limit = self.lineLimit - 2
        if kept.count > limit {
            kept.removeFirst(kept.count - limit)
        }
        if isCut, let first = kept.first {
            kept.insert(
                Line(at: first.at, line: nil, text: "(\(lines.count - kept.count) less important lines omitted)"),
                at: 0
            )
        }
        return kept
    }
}

/// Reconstructs the path to a violation and replays it on a fresh run.
struct TraceBuilder {
    private let explorer: Explorer

    init(_ explorer: Explorer) {
        self.explorer = explorer
    }

    /// Returns the states on the path to `state`, inclusive, and the choice taken at each but the last.
    private func way(to state: Int) -> (states: [Int], choices: [Int]) {
        var states = [state]
        var choices: [Int] = []
        while let last = states.last {
            let (parent, choice) = self.explorer.origin(of: last)
            guard parent != last else {
                break
            }
            states.append(parent)
            choices.append(choice)
        }
        return (states.reversed(), choices.reversed())
    }

    /// Describes how the path to a state differs from the search on a fresh machine or in the simulator.
    func difference(onPathTo state: Int) -> String? {
        let (states, choices) = self.way(to: state)
        var replay = TraceReplay(self.explorer, clusterState: self.explorer.clusterState(of: states[0]))
        for (state, choice) in zip(states, choices) {
            replay.compare(with: state)
            let moves = self.explorer.moves(of: state)
            guard moves.indices.contains(choice) else {
                return "a transition is missing"
            }
            replay.follow(moves[choice].move)
        }
        replay.compare(with: state)
        let difference = replay.isFaithful ? replay.simulated.divergence : "replaying it gives a different state"
        return difference.map { (replay.lines.map(\.text) + [$0]).joined(separator: "\n") }
    }

    func trace(of violation: Explorer.Violation) -> Trace {
        let (states, before) = self.way(to: violation.state)
        let choices = before + [violation.choice]
        var replay = TraceReplay(self.explorer, clusterState: self.explorer.clusterState(of: states[0]))
        var budget = FaultBudget()
        for (state, choice) in zip(states, choices) {
            replay.compare(with: state)
            let moves = self.explorer.moves(of: state)
            guard moves.indices.contains(choice) else {
                break
            }
            budget = moves[choice].budget
            replay.follow(moves[choice].move)
        }
        // Several paths may reach the same run state, so take the description from the one that is shown.
        let found = replay.findings.first { $0.property == violation.property }
        var trace = Trace(
            lines: replay.lines,
            violation: found?.text ?? violation.text,
            budget: budget,
            path: replay.path,
            isFaithful: replay.isFaithful,
            isConfirmed: found != nil || violation.property == .everyPathEnds,
            simulatorDifference: replay.simulated.breaks(violation.property)
                ? nil : replay.simulated.divergence ?? "the same events happen, but the property holds",
            weight: violation.weight
        )
        (trace.guesses, trace.help, trace.failure) = (replay.guesses, found?.help, replay.failure)
        trace.spot = found?.spot
        return trace
    }
}

extension Verification {
    /// Validates the cached transitions by replaying search paths with fresh machines, both in a fresh abstract cluster
    /// and in the simulator's.
    ///
    /// - Parameters:
    ///   - stride: The interval between the states whose paths are replayed.
    ///   - limit: The stride grows so that about this many states are compared at most.
    /// - Returns: The number of replayed paths, and a description of each one that differed from the search.
    package func replayedPaths(every stride: Int, atMost limit: Int = .max) -> (alternatives: Int, differing: [String])
    {
        let explorer = self.explored()
        let builder = TraceBuilder(explorer)
        let states = explorer.states
        let stride = max(stride, states.count / limit)
        var (alternatives, differing) = (0, [String]())
        for (number, state) in states.enumerated() where number % stride == 0 {
            alternatives += 1
            differing += builder.difference(onPathTo: state).map { [$0] } ?? []
        }
        return (alternatives, differing)
    }
}
