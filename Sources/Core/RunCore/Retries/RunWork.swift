// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The work of a run that has ended early, which is stored with its ending and from which ``RetryPlan`` is derived.
struct RunWork: Hashable, Sendable {
    /// A change of the run that this one retried.
    struct Inherited: Hashable, Sendable {
        /// It has the doubts that remain if this run has not sent it again.
        var command: EarlierWork.Command
        /// The time at which this run passed it, if it did.
        let passed: Int?
    }

    /// A node that the command at a place has left drained.
    struct Drain: Hashable, Sendable {
        let lane: WorkLog.Lane
        let node: NodeName
    }

    /// The bytes of output that are stored; a retry takes over far less, and treats the rest as unknown.
    private static let outputLimit = 32 << 20

    // ``WorkLog`` describes these.
    var entries: [WorkLog.Entry] = []
    var readings: [String: EarlierWork.Reading] = [:]
    var guards: [String: [String]] = [:]
    var choices: [String: [String]] = [:]
    var confirmed: [String: RunID] = [:]
    var facts: [String: [ProbeReport]] = [:]
    var moments: [WorkLog.Lane: Instant] = [:]
    var entered: [String: Int] = [:]
    var finished: [String: [String: String]] = [:]
    var outputs: [String: [String: Fact]] = [:]
    var time = 0

    var inherited: [Inherited] = []
    /// The iterations and calls of earlier runs that are still skipped as a whole.
    var inheritedBlocks: [String] = []
    /// The later runs that this run, itself a retry, has not been allowed to overwrite.
    var unacceptedRuns: [RunID] = []
    /// The places of the steps whose cleanup has not succeeded.
    var cleanups: [String] = []
    /// The place of the step that failed last, or an empty text.
    var failedPlace = ""
    var drains: [Drain] = []
    var stoppedNodes: [NodeName] = []
    // ``NodeStanding`` describes these.
    var missingNodes: [NodeName] = []
    var postponedNodes: [NodeName] = []
    var keptServingNodes: [NodeName] = []
    /// The value of `run.id`.
    var runID: RunID
    /// Whether a part of it comes from the records alone, so that a retry cannot rely on it.
    var isPartial = false
}

extension RunWork {
    init(of context: RunContext) {
        let log = context.work?.value ?? WorkLog(of: context.binding)
        self.init(runID: context.idInExpressions)
        (self.entries, self.readings, self.guards, self.choices) = (log.entries, log.readings, log.guards, log.choices)
        (self.confirmed, self.facts, self.moments, self.entered) = (log.confirmed, log.facts, log.moments, log.entered)
        (self.finished, self.outputs, self.time) = (log.finished, log.outputs, log.time)
        self.inherited = log.inheritedCommands
        self.inheritedBlocks = log.progress?.finished.sorted() ?? []
        self.unacceptedRuns = log.progress?.unacceptedRuns ?? []
        // A question about work that could not be compared has no run to name, and is asked again until it is answered.
        self.isPartial = log.progress?.hasUnacceptedWork == true && self.unacceptedRuns.isEmpty
        self.cleanups = log.inheritedCleanups + context.undoneCleanup.map(log.place)
        self.failedPlace = log.place(of: StepKey(context.failedStep))
        self.drains = context.ledger.drains.map { Drain($0, in: log) }
        self.stoppedNodes = (context.ledger.stops + context.inheritedStops).map(\.node)
        (self.missingNodes, self.postponedNodes) = (context.nodes(that: .missing), context.nodes(that: .postponed))
        self.keptServingNodes = context.nodes(that: .keptServing)
        self.dropOutputs()
    }

    private mutating func dropOutputs() {
        var budget = OutputBudget(room: Self.outputLimit)
        for index in self.entries.indices {
            // The results of the other commands are among the readings.
            let command = self.entries[index].command
            if !command.effect.isMutating || !budget.admits(command.output) {
                self.entries[index].command.output = nil
            }
        }
        budget.trim(&self.readings)
    }

    /// Records an operator's finding about a command that the run has left in doubt.
    mutating func settle(_ key: StepKey, _ settlement: Settlement) {
        self.entries.settle(key, settlement)
    }
}

extension RunWork.Drain {
    init(_ drain: Absence, in log: WorkLog) {
        self.init(lane: WorkLog.Lane(place: log.place(of: drain.step), target: drain.through), node: drain.node)
    }
}

extension WorkLog {
    fileprivate var inheritedCommands: [RunWork.Inherited] {
        guard let progress = self.progress else {
            return []
        }
        return progress.commands.enumerated().map { index, command in
            var command = command
            if command.state.isCompleted {
                let isSettled = progress.passed[index] != nil && !progress.hasSent(command.lane)
                command.doubts = isSettled ? [] : progress.doubts(about: index, isReached: false).map(\.text)
            }
            return RunWork.Inherited(command: command, passed: progress.passed[index])
        }
    }
}

/// A limit on the bytes of the outputs and readings that are kept for a retry.
struct OutputBudget {
    var room: Int

    /// Returns whether the values fit, and then counts them.
    mutating func admits(_ output: EarlierWork.Output?, _ facts: [String: Fact] = [:]) -> Bool {
        let texts = [output?.standardOutput, output?.standardError].compactMap { $0 } + facts.map { $0 + $1.text }
        let size = texts.reduce(0) { $0 + $1.utf8.count }
        // Without its hidden output, which has empty streams, a retry would make a second secret.
        guard size <= self.room || output?.hidden != nil else {
            return false
        }
        self.room -= size
        return true
    }

    /// Makes the results that do not fit unknown.
    mutating func trim(_ readings: inout [String: EarlierWork.Reading]) {
        for (place, reading) in readings.sorted(by: { $0.key < $1.key }) {
            for (index, result) in reading.results.enumerated() where !self.admits(result.output, result.facts) {
                readings[place]?.results[index] = EarlierWork.Reading.Result(target: result.target)
            }
        }
    }
}
