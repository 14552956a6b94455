// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The work that a run has done, by places that are the same in its retry; see ``EarlierWork``.
///
/// A retry starts with the work of the earlier run, so that a retry of a retry skips the commands of both.
struct WorkLog: Hashable, Sendable {
    enum Result: Hashable, Sendable, CaseIterable {
        case succeeded
        /// The command completed, but its `verify` did not pass.
        case unverified
        case failed
        case inDoubt
        case notSent
    }

    struct Entry: Hashable, Sendable {
        enum Role: Hashable, Sendable, CaseIterable {
            case step
            /// The undo or cleanup of the step at the same place.
            case reversal
            /// A step of `on_failure` or `finally`.
            case failureHandling
        }

        var command: EarlierWork.Command
        let key: StepKey
        let role: Role
        /// Whether it is an undo or a cleanup, also in `on_failure` or `finally`.
        var isReversal = false
        /// The place of the call that is the undo, if the command is one of that call's.
        var undoCall: String?
        var result: Result
        /// The position in the run, which also orders the steps' entries.
        let time: Int
    }

    struct Lane: Hashable, Sendable {
        let place: String
        let target: NodeName?

        var text: String {
            "'\(self.place)'" + (self.target.map { " on \($0)" } ?? "")
        }
    }

    /// The longest element that a place quotes; a longer one is replaced by its digest.
    private static let elementLimit = 60

    let earlier: EarlierWork?
    private(set) var entries: [Entry] = []
    /// `nil` unless the run is a retry.
    var progress: RetryProgress?
    /// Whether ``RunWork`` is derived from the log; otherwise it keeps no readings, choices and inputs.
    let isRecording: Bool
    /// The readings, guards, choices and manual steps for ``EarlierWork/Trace``.
    fileprivate(set) var readings: [String: EarlierWork.Reading] = [:]
    private(set) var guards: [String: [String]] = [:]
    private(set) var choices: [String: [String]] = [:]
    fileprivate(set) var confirmed: [String: RunID] = [:]
    /// The facts of the nodes that each step's choices read, by place.
    fileprivate(set) var facts: [String: [ProbeReport]] = [:]
    /// The time at which each command that the run sent ended.
    fileprivate(set) var moments: [Lane: Instant] = [:]
    /// The time at which each place was entered.
    private(set) var entered: [String: Int] = [:]
    /// The ``BlockInputs`` of the iterations and calls that have completed or were skipped whole, by place.
    var finished: [String: [String: String]] = [:]
    /// The places of the iterations of each loop that was entered, by the loop's key.
    var iterations: [String: [String]] = [:]
    /// The skipped iterations and calls that contain a step with an undo, which this run cannot execute.
    private(set) var skippedUndos: [StepKey] = []
    /// The places of the steps whose cleanup the earlier run left undone, and which this run has not attempted.
    private(set) var inheritedCleanups: [String]
    /// The nodes that the earlier run stopped, and that this one has seen running.
    var seenRunning: Set<NodeName?> = []
    /// The outputs of the calls that have completed or were skipped whole, by place and name.
    var outputs: [String: [String: Fact]]
    private(set) var time = 0
    private var earlierCommands: [Lane: Int] = [:]
    fileprivate var takenDown: Set<NodeName?> = []

    init(of binding: RunBinding, isRecording: Bool = false) {
        let earlier = binding.retry
        self.isRecording = isRecording
        self.progress = earlier.map { RetryProgress($0, in: binding) }
        self.earlier = earlier
        self.outputs = earlier?.outputs ?? [:]
        self.inheritedCleanups = earlier?.cleanups ?? []
        for (index, command) in (earlier?.commands ?? []).enumerated() {
            self.earlierCommands[Lane(place: command.place, target: command.target)] = index
        }
    }

    // MARK: Places

    /// Returns the place of a step, or of an iteration such as `each[0]`.
    func place(of key: StepKey) -> String {
        var (prefix, place) = ("", "")
        for part in key.parts {
            if let index = part.index, let places = self.iterations[prefix + part.withoutTurn.text],
                places.indices.contains(index)
            {
                place = places[index] + "/"
            } else {
                // A step that an operator had retried is still the same step.
                place += part.firstAttempt.text + "/"
            }
            prefix += part.text + "/"
        }
        return String(place.dropLast())
    }

    mutating func name(iterationsOf loop: StepKey, _ elements: [CELValue]) {
        let place = self.place(of: loop)
        self.iterations[loop.text] = Self.names(of: elements).map { "\(place)[\($0)]" }
    }

    static func names(of elements: [CELValue]) -> [String] {
        var seen: [String: Int] = [:]
        return elements.map { element in
            let name = Self.name(of: element)
            seen[name, default: 0] += 1
            return name + (seen[name].flatMap { $0 > 1 ? " (\($0))" : nil } ?? "")
        }
    }

    /// A result stands for its target, because its other fields, such as the latency, differ in each run.
    private static func name(of element: CELValue) -> String {
        var text = element.text
        if case .record(let record) = element, let node = record["target"].flatMap({ NodeValue.name(in: $0) }) {
            text = node.text
        }
        let isPlain = text.count <= self.elementLimit && !text.contains { "/[]".contains($0) || $0.isNewline }
        return isPlain ? text : ContentDigest(of: text.utf8).short
    }

    // MARK: Earlier work

    func earlierCommand(of key: StepKey, on target: NodeName?) -> EarlierWork.Command? {
        self.earlierCommands[Lane(place: self.place(of: key), target: target)].flatMap { self.earlier?.commands[$0] }
    }

    func hasTakenDown(_ target: NodeName?) -> Bool {
        self.takenDown.contains(target)
    }

    func hasSentChange(as run: RunID) -> Bool {
        self.entries.contains { $0.command.run == run && $0.command.effect.isMutating && $0.result != .notSent }
    }

    /// Takes over the commands of an iteration or call, and returns the run that sent the last one.
    mutating func skip(_ block: StepKey, hasUndo: Bool) -> RunID? {
        let prefix = self.place(of: block) + "/"
        var run: RunID?
        for (index, command) in (self.earlier?.commands ?? []).enumerated() where command.place.hasPrefix(prefix) {
            self.progress?.skip(index, stop: .ended, at: self.time)
            self.add(self.progress?.commands[index] ?? command, key: block, .step, .succeeded)
            run = command.run
        }
        self.skippedUndos += hasUndo && run != nil ? [block] : []
        return run
    }

    // MARK: Recording

    fileprivate mutating func add(
        _ command: EarlierWork.Command,
        key: StepKey,
        _ role: Entry.Role,
        _ result: Result,
        isReversal: Bool = false,
        undoCall: String? = nil
    ) {
        self.time += 1
        var entry = Entry(command: command, key: key, role: role, result: result, time: self.time)
        (entry.isReversal, entry.undoCall) = (isReversal, undoCall)
        self.entries.append(entry)
    }

    /// Records an operator's finding about a command that ended in doubt.
    mutating func settle(_ key: StepKey, _ settlement: Settlement) {
        self.entries.settle(key, settlement)
    }

    fileprivate mutating func enter(_ key: StepKey, as role: RegionRole) {
        guard role != .undo, role != .cleanup else {
            let place = self.place(of: key.reversedStep)
            return self.inheritedCleanups.removeAll { role == .cleanup && $0 == place }
        }
        self.time += 1
        let place = self.place(of: key)
        self.entered[place] = self.entered[place] ?? self.time
    }

    mutating func record(_ choice: StepChoice, _ value: [String], at place: String) {
        switch choice {
        case _ where !self.isRecording: break
        case .when: self.guards[place] = value
        case .verb: self.choices[place] = value
        }
    }
}

extension [WorkLog.Entry] {
    mutating func settle(_ key: StepKey, _ settlement: Settlement) {
        for index in self.indices
        where self[index].key == key && self[index].result == .inDoubt
            && (settlement.target == nil || settlement.target == self[index].command.target)
        {
            self[index].result = settlement.happened ? .succeeded : .failed
        }
    }
}

extension RunContext {
    /// Returns a step's place, which for an undo or a cleanup is that of the step that it reverses.
    func place(of step: StepMachine) -> String {
        self.work?.value.place(of: step.planned.isReversal(in: self.plan) ? step.key.reversedStep : step.key) ?? ""
    }

    /// Whether the current step is an undo, or a step of a runbook that an undo calls.
    var isUndoing: Bool {
        self.changes.undoing != nil
    }

    mutating func recordEntry(of step: StepMachine) {
        if self.work != nil {
            let role = self.isUndoing ? .undo : self.plan[step.state.region].role
            self.work?.value.enter(step.key, as: role)
            self.predictFacts(at: step)
        }
    }

    mutating func record(_ act: Action, of step: StepMachine, _ result: WorkLog.Result, report: CommandReport?) {
        var command = self.command(for: act, of: step, report: report)
        let (key, now) = (self.changes.undoing ?? step.key, self.now)
        var call: String?
        if self.isUndoing, !step.planned.isReversal(in: self.plan), let log = self.work?.value {
            (command.place, call) = (log.place(of: key), log.place(of: StepKey("undo/\(key)")))
        }
        let isReversal = self.isUndoing || step.planned.isReversal(in: self.plan)
        let role: WorkLog.Entry.Role = key.isFailureHandling ? .failureHandling : isReversal ? .reversal : .step
        self.work?.value.add(command, key: act.step, role, result, isReversal: isReversal, undoCall: call)
        if !isReversal {
            self.work?.value.moments[command.lane] = now
        }
        if act.effectClass.takesDown, result != .notSent {
            self.work?.value.takenDown.insert(act.target)
        }
    }

    mutating func recordReuse(of earlier: EarlierWork.Command, as act: Action, of step: StepMachine) {
        var command = self.command(for: act, of: step)
        (command.run, command.output) = (earlier.run, earlier.output)
        (command.secrets, command.file) = (earlier.secrets ?? command.secrets, earlier.file ?? command.file)
        self.work?.value.add(command, key: act.step, .step, .succeeded)
        let how = earlier.run == self.binding.run ? "is skipped on request" : "was done in run \(earlier.run)"
        self.note(.reused(act.step, act.target, reason: "\(earlier.summary) \(how)"))
    }

    mutating func recordReading(_ results: [EarlierWork.Reading.Result], of key: StepKey, nodeVariables: [String] = [])
    {
        guard self.work?.value.isRecording == true, !self.isUndoing, let place = self.work?.value.place(of: key) else {
            return
        }
        var reading = EarlierWork.Reading(run: self.binding.run, place: place)
        // An attempt that an operator chose has only the targets that had failed.
        let first = key.firstAttempt == key ? nil : self.work?.value.readings[place.firstVisit]?.results
        reading.results = first?.map { old in results.first { $0.target == old.target } ?? old } ?? results
        reading.nodeVariables = nodeVariables
        self.work?.value.readings[place.firstVisit] = reading
    }

    mutating func recordFacts(readBy expressions: [Expression], at place: String) {
        if self.work?.value.isRecording == true, case let reports = expressions.flatMap(self.facts), !reports.isEmpty {
            self.work?.value.facts[place, default: []] += reports
        }
    }

    mutating func recordConfirmation(of step: StepMachine) {
        let (place, run) = (self.place(of: step), self.binding.run)
        self.work?.value.confirmed[place] = run
    }
}

extension PlannedStep {
    /// Whether it is the undo or the cleanup of another step.
    func isReversal(in plan: Plan) -> Bool {
        [.undo, .cleanup].contains(plan[self.id.region].role)
    }
}
