// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The work that a run has done, by places that are the same in its retry; see ``EarlierWork``.
///
/// A retry starts with the work of the earlier run, so that a retry of a retry skips the commands of both.
struct WorkLog: Hashable, Sendable {
    enum Result: Hashable, Sendable {
        case succeeded
        /// The command completed, but its `verify` did not pass.
        case unverified
        case failed
        case inDoubt
    }

    struct Entry: Hashable, Sendable {
        enum Role: Hashable, Sendable {
            case step
            /// The undo or cleanup of the step at the same place.
            case reversal
            /// A step of `on_failure` or `finally`.
            case failureHandling
        }

        var command: EarlierWork.Command
        let key: StepKey
        let role: Role
        var result: Result
        /// The position in the run, which also orders the steps' entries and the probes.
        let time: Int
    }

    struct Probe: Hashable, Sendable {
        let result: EarlierWork.Baseline
        let time: Int
    }

    struct Lane: Hashable, Sendable {
        let place: String
        let target: NodeName?
    }

    /// The longest element that a place quotes; a longer one is replaced by its digest.
    private static let elementLimit = 60

    let earlier: EarlierWork?
    private(set) var entries: [Entry] = []
    private(set) var probes: [Probe] = []
    /// The time at which each place was entered.
    private(set) var entered: [String: Int] = [:]
    /// The places of the iterations and calls that have completed, or were skipped whole.
    private(set) var finished: Set<String> = []
    /// The targets of each command step that was entered, by its place.
    private(set) var targets: [String: [NodeName]] = [:]
    /// The places of the iterations of each loop that was entered, by the loop's key.
    private(set) var iterations: [String: [String]] = [:]
    /// The skipped iterations and calls that contain a step with an undo, which this run cannot execute.
    private(set) var skippedUndos: [StepKey] = []
    /// The places of the steps whose cleanup the earlier run left undone, and which this run has not attempted.
    private(set) var inheritedCleanups: [String]
    /// The nodes that the earlier run stopped, and that this one has seen running.
    var seenRunning: Set<NodeName?> = []
    /// The outputs of the calls that have completed or were skipped whole, by place and name.
    var outputs: [String: [String: Fact]]
    private var time = 0
    private var earlierCommands: [Lane: Int] = [:]
    private let earlierFinished: Set<String>
    /// The commands that an operator has decided to send again.
    private var resent: [Lane] = []
    private var takenDown: Set<NodeName?> = []

    init(after earlier: EarlierWork?) {
        self.earlier = earlier
        self.outputs = earlier?.outputs ?? [:]
        self.inheritedCleanups = earlier?.cleanups ?? []
        self.earlierFinished = Set(earlier?.finished ?? [])
        for (index, command) in (earlier?.commands ?? []).enumerated() {
            self.earlierCommands[Lane(place: command.place, target: command.target)] = index
        }
    }

    // MARK: Places

    /// Returns the place of a step, or of an iteration such as `each[0]`.
    func place(of key: StepKey) -> String {
        var (prefix, place) = ("", "")
        for part in key.text.split(separator: "/") {
            if let open = part.lastIndex(of: "["), let index = Int(part[open...].dropFirst().dropLast()),
                let places = self.iterations[prefix + part[..<open]], places.indices.contains(index)
            {
                place = places[index] + "/"
            } else {
                // A step that an operator had retried is still the same step.
                place += (part.firstRange(of: "#retry").map { part[..<$0.lowerBound] } ?? part) + "/"
            }
            prefix += part + "/"
        }
        return String(place.dropLast())
    }

    mutating func name(iterationsOf loop: StepKey, _ elements: [CELValue]) {
        let place = self.place(of: loop)
        var seen: [String: Int] = [:]
        self.iterations[loop.text] = elements.map { element in
            let name = Self.name(of: element)
            seen[name, default: 0] += 1
            return "\(place)[\(name)\(seen[name].flatMap { $0 > 1 ? " (\($0))" : nil } ?? "")]"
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

    /// Returns the same command of the same step for an element that is no longer listed, and may only have changed its form.
    func earlierCommandOfOtherElement(like act: Action) -> EarlierWork.Command? {
        guard act.effectClass.isMutating, act.step.text.contains("[") else {
            return nil
        }
        let digest = act.digest
        return self.earlier?.commands.first { command in
            guard command.target == act.target, command.digest == digest, let end = command.place.lastIndex(of: "]"),
                StepKey(command.place).stepName == act.step.stepName
            else {
                return false
            }
            return !self.iterations.values.contains { $0.contains(String(command.place[...end])) }
        }
    }

    /// Returns a step that was sent again to the command's target, earlier in the same list.
    func resentStep(before command: EarlierWork.Command) -> String? {
        self.resent.first { $0.target == command.target && command.place.hasPrefix($0.place.list) }?.place
    }

    func hasTakenDown(_ target: NodeName?) -> Bool {
        self.takenDown.contains(target)
    }

    fileprivate mutating func supersede(_ key: StepKey, on target: NodeName?) {
        let lane = Lane(place: self.place(of: key), target: target)
        if self.earlierCommands[lane] != nil {
            self.resent.append(lane)
        }
    }

    /// Records an iteration or call as done if the earlier run finished it, and returns whether it did.
    fileprivate mutating func skip(_ block: StepKey, hasUndo: Bool) -> Bool {
        let place = self.place(of: block)
        guard self.earlierFinished.contains(place) else {
            return false
        }
        self.finished.insert(place)
        self.skippedUndos += hasUndo ? [block] : []
        for command in self.earlier?.commands ?? [] where command.place.hasPrefix(place + "/") {
            self.add(command, key: block, .step, .succeeded)
        }
        return true
    }

    // MARK: Recording

    mutating func record(_ act: Action, of run: RunID, _ result: Result, report: CommandReport?, isReversal: Bool) {
        if act.effectClass.takesDown {
            self.takenDown.insert(act.target)
        }
        var output: EarlierWork.Output?
        if let report, case .exited(let status) = report.ending, act.isDone(with: status) {
            output = EarlierWork.Output(
                status: status,
                standardOutput: report.standardOutput,
                standardError: report.standardError,
                isCut: report.isOutputCut,
                headers: report.headers
            )
        }
        let owner = isReversal ? act.step.reversedStep : act.step
        let command = EarlierWork.Command(
            run: run,
            place: self.place(of: owner),
            target: act.target,
            summary: act.summary,
            digest: act.digest,
            effect: act.effectClass,
            state: .done,
            output: output
        )
        self.add(
            command,
            key: act.step,
            owner.isFailureHandling ? .failureHandling : isReversal ? .reversal : .step,
            result
        )
    }

    fileprivate mutating func add(_ command: EarlierWork.Command, key: StepKey, _ role: Entry.Role, _ result: Result) {
        self.time += 1
        self.entries.append(Entry(command: command, key: key, role: role, result: result, time: self.time))
    }

    /// Records an operator's finding about a command that ended in doubt.
    mutating func settle(_ key: StepKey, _ settlement: Settlement) {
        for index in self.entries.indices
        where self.entries[index].key == key && self.entries[index].result == .inDoubt
            && (settlement.target == nil || settlement.target == self.entries[index].command.target)
        {
            self.entries[index].result = settlement.happened ? .succeeded : .failed
        }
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

    mutating func begin(_ key: StepKey, on targets: [NodeName]) {
        self.targets[self.place(of: key)] = targets
    }

    mutating func finish(_ block: StepKey) {
        self.finished.insert(self.place(of: block))
    }

    fileprivate mutating func applyBaselines(to reports: [ProbeReport], of key: StepKey) -> [ProbeReport] {
        let place = self.place(of: key)
        let baselines = self.earlier?.baselines.filter { $0.place == place } ?? []
        self.time += 1
        return reports.map { report in
            let facts = baselines.first { $0.target == report.target }?.facts ?? report.facts
            let result = EarlierWork.Baseline(place: place, target: report.target, facts: facts)
            self.probes.append(Probe(result: result, time: self.time))
            return ProbeReport(target: report.target, facts: facts)
        }
    }
}

extension RunContext {
    mutating func recordEntry(of step: StepMachine) {
        if self.work != nil {
            let role = self.plan[step.state.region].role
            self.work?.value.enter(step.key, as: role)
        }
    }

    /// Returns a probe's reports, with the earlier run's values where a later check compares with them.
    mutating func applyingBaselines(to reports: [ProbeReport], of key: StepKey) -> [ProbeReport] {
        self.work?.value.applyBaselines(to: reports, of: key) ?? reports
    }

    mutating func supersedeEarlierWork(of key: StepKey, on target: NodeName?) {
        self.work?.value.supersede(key, on: target)
    }

    mutating func recordReuse(of earlier: EarlierWork.Command, as act: Action) {
        var command = earlier
        (command.place, command.digest, command.state) = (self.work?.value.place(of: act.step) ?? "", act.digest, .done)
        self.work?.value.add(command, key: act.step, .step, .succeeded)
        self.note(.reused(act.step, act.target, reason: "\(earlier.summary) was done in run \(earlier.run)"))
    }

    /// Skips an iteration or a call with this body if the earlier run finished it, and returns whether it did.
    mutating func skipsFinished(_ block: StepKey, body: RegionID) -> Bool {
        guard self.binding.retry != nil else {
            return false
        }
        let plan = self.plan
        let hasUndo = plan[body].states.contains { plan.holds(in: $0) { $0.undo != nil } }
        guard self.work?.value.skip(block, hasUndo: hasUndo) == true else {
            return false
        }
        let place = self.work?.value.place(of: block) ?? ""
        let run = self.work?.value.entries.last?.command.run.text ?? ""
        self.note(.reused(block, nil, reason: "\(place) was done in run \(run)"))
        return true
    }
}

extension PlannedStep {
    /// Whether it is the undo or the cleanup of another step.
    func isReversal(in plan: Plan) -> Bool {
        [.undo, .cleanup].contains(plan[self.id.region].role)
    }
}

extension StepKey {
    /// The key of the step that an undo or a cleanup with this key reverses.
    fileprivate var reversedStep: StepKey {
        StepKey(String(self.text.drop { $0 != "/" }.dropFirst()))
    }

    /// Whether the step is in an `on_failure` or `finally` list.
    var isFailureHandling: Bool {
        self.text.split(separator: "/").dropLast().contains { $0 == "on_failure" || $0 == "finally" }
    }
}
