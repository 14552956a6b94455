// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// Derives from the stored work of a run which changes it made, and which of them are still in effect.
package struct RetryPlan: Sendable {
    /// The commands with which `on_failure`, `finally` or a failure route changed something, so that the operator must
    /// choose where to continue.
    package private(set) var laterChanges: [EarlierWork.Command] = []
    /// The run that is retried.
    package let journal: RunJournal
    /// The step at which the run ended, or `nil` if it did not start.
    package let lastStep: StepName?
    /// The steps at which a retry can continue, in the order in which they were last entered.
    package private(set) var reachedSteps: [StepName] = []
    /// The last attempt of each change of this run and of those that it retried, in the order of execution.
    package private(set) var commands: [EarlierWork.Command] = []

    let log: RunWork
    let dependence: Dependence
    /// The position of each command in the log.
    private(set) var times: [WorkLog.Lane: Int] = [:]
    /// The iterations and calls that changed something, finished, and were not reversed; none is inside another.
    private(set) var finished: Set<String> = []
    /// The time in the log from which the operator has asked to repeat the steps.
    private(set) var repeatsFrom = Int.max

    /// With `first`, the commands of that step and of all later ones are sent again.
    ///
    /// A run that has not ended early has no work.
    package init(after journal: RunJournal, from first: StepName? = nil) {
        let binding = journal.binding
        let end = journal.entries.firstIndex { $0.work != nil } ?? journal.entries.count
        var log = journal.entries.dropFirst(end).first?.work ?? RunWork(runID: binding.run)
        for case .settled(let key, let settlement, _) in journal.entries.dropFirst(end + 1).map(\.event) {
            log.settle(key, settlement)
        }
        let entered = log.entered.filter { !StepKey($0.key).isFailureHandling }
        var times = Dictionary(entered.map { (StepKey($0.key).stepName, $0.value) }) { max($0, $1) }
        self.journal = journal
        self.log = log
        self.dependence = Dependence(in: binding)

        self.lastStep = log.lastStep ?? times.max { $0.value < $1.value }?.key

        self.collectCommands()
        self.finished = Set(log.finished.keys).union(log.inheritedBlocks)
        let routed = self.changesOnFailureRoutes()
        for reversal in log.entries where reversal.role == .reversal {
            self.apply(reversal)
        }
        // A retry that ended early can be continued at the steps that only the run before it reached.
        let ahead = self.commands.filter { self.time(of: $0) > log.time + 1 }
        let starts = Dictionary(ahead.map { ($0.place, self.time(of: $0) - 1) }) { min($0, $1) }
        times.merge(Dictionary(starts.map { (StepKey($0).stepName, $1) }) { max($0, $1) }) { own, _ in own }
        self.reachedSteps = times.sorted { $0.value < $1.value }.map(\.key)
        if let cutoff = first.flatMap({ times[$0] }) {
            // The last step did not complete, so continuing there repeats only what followed it.
            let hasBegun = log.entries.contains {
                $0.time > cutoff && $0.key.stepName == first && $0.command.effect.isMutating
            }
            // A step that has lost its secret did complete, and only this repeats it.
            let makesSecret = binding.plan.states.contains { $0.state.step == first && $0.state.makesSecret }
            self.repeatsFrom = cutoff
            self.repeatCommands(
                after: cutoff,
                among: first == self.lastStep && !makesSecret ? routed + (hasBegun ? [] : ahead) : self.commands
            )
        }
        self.markLastingStops()
        self.markLastingDrains()
        self.keepWholeBlocks()
        let handling = log.entries.filter { $0.role == .failureHandling && $0.command.effect.isMutating }
        self.laterChanges = (routed + handling.map(\.command)).filter { !$0.place.isInside(anyOf: self.finished) }
        self.commands.removeAll { [finished] in
            StepKey($0.place).isFailureHandling && !$0.place.isInside(anyOf: finished)
        }
    }

    private mutating func collectCommands() {
        var commands: [EarlierWork.Command] = []
        for entry in self.log.entries.reversed()
        where entry.command.effect.isMutating && !entry.isReversal && self.times[entry.command.lane] == nil {
            var command = entry.command
            command.state =
                entry.result == .succeeded ? command.state : entry.result == .unverified ? .unverified : .failed
            self.times[command.lane] = entry.time
            commands.append(command)
        }
        // A command of a still earlier run that this one did not reach stays in front of those that followed it.
        var time: Int?
        for (index, inherited) in self.log.inherited.enumerated().reversed() {
            let command = inherited.command
            time = self.times[command.lane] ?? inherited.passed.map { $0 + 1 } ?? time
            guard command.effect.isMutating, self.times[command.lane] == nil else {
                continue
            }
            self.times[command.lane] = time ?? self.log.time + 2 + index
            commands.append(command)
        }
        self.commands = commands.reversed().map { (self.time(of: $0), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    func time(of command: EarlierWork.Command) -> Int {
        self.times[command.lane] ?? .max
    }

    private func changesOnFailureRoutes() -> [EarlierWork.Command] {
        let binding = self.journal.binding
        let plan = binding.plan
        let paths = plan.stepPaths.filter { plan.changesSomething(in: plan[$0.id]) && plan.isOnFailureRoute($0.id) }
        return self.commands.filter { command in
            command.run == binding.run && command.state.isCompleted && !StepKey(command.place).isFailureHandling
                && paths.contains { command.place.stepPath.isWithin($0.path) }
        }
    }

    /// Marks the commands that an undo or a cleanup has reversed, or may have.
    private mutating func apply(_ reversal: WorkLog.Entry) {
        guard reversal.command.effect.isMutating else {
            return
        }
        let (lane, isUndo) = (reversal.command.lane, reversal.key.isUndo)
        let hasSucceeded = reversal.undoCall.map { self.log.finished[$0] != nil } ?? (reversal.result == .succeeded)
        // The reversal may run elsewhere, as on a load balancer. It then covers all targets of its step.
        let isPerTarget = self.times[lane] != nil
        let reversed = self.commands.indices.filter {
            isPerTarget ? self.commands[$0].lane == lane : self.commands[$0].place.isWithin(lane.place)
        }
        for index in reversed where self.commands[index].state.isCompleted {
            let kind = isUndo ? "undo" : "cleanup"
            self.commands[index].doubt = hasSucceeded ? nil : "its failed \(kind) may have reversed it"
            if hasSucceeded {
                self.commands[index].state = isUndo ? .undone : .cleanedUp
            }
        }
        if !isPerTarget {
            self.finished = self.finished.filter { !$0.isWithin(lane.place) }
        }
        // An undo runs after its iteration has finished, but a cleanup is a part of it.
        guard isUndo else {
            return
        }
        self.finished.subtract(lane.place.enclosingPlaces)
        // The step that ends the undone one, as an undrain ends a drain, is sent again with it.
        let ending = self.commands.indices.dropFirst((reversed.last ?? self.commands.count) + 1).first {
            self.commands[$0].digest == reversal.command.digest && self.commands[$0].target == lane.target
        }
        if let ending, hasSucceeded, self.commands[ending].state == .done {
            self.commands[ending].state = .repeated
        }
    }

    private mutating func repeatCommands(after cutoff: Int, among candidates: [EarlierWork.Command]) {
        let lanes = Set(candidates.filter { self.time(of: $0) > cutoff }.map(\.lane))
        for index in self.commands.indices where lanes.contains(self.commands[index].lane) {
            self.commands[index].doubt = nil
            self.commands[index].state = self.commands[index].state == .failed ? .failed : .repeated
            self.finished.subtract(self.commands[index].place.enclosingPlaces)
        }
    }

    /// Marks the stops and fences that no later step has ended.
    private mutating func markLastingStops() {
        for (index, stop) in self.commands.enumerated() where stop.isStop && stop.state.isCompleted {
            self.commands[index].state = self.end(ofStop: index) == nil ? .mustHold : .done
        }
    }

    private mutating func markLastingDrains() {
        let drains = Dictionary(grouping: self.log.drains, by: \.lane)
        for (index, command) in self.commands.enumerated() {
            // A command that a retry did not reach keeps the nodes that it had.
            self.commands[index].drained = drains[command.lane]?.map(\.node) ?? command.drained
        }
    }

    /// Returns the index of the start that ended a stop, if that start is still in effect.
    func end(ofStop index: Int) -> Int? {
        guard let end = self.commands[index...].firstIndex(where: { $0.ends(stop: self.commands[index]) }) else {
            return nil
        }
        // The `finally` of a call that has finished counts as a part of it.
        let start = self.commands[end]
        let isStep = !StepKey(start.place).isFailureHandling || start.place.isInside(anyOf: self.finished)
        return isStep && start.state.isCompleted ? end : nil
    }

    /// Keeps the outermost blocks in which nothing is left to send or to check.
    private mutating func keepWholeBlocks() {
        let open = self.commands.filter { [.mustHold, .undone, .repeated].contains($0.state) }.map(\.place)
        self.finished.subtract((open + self.log.cleanups).flatMap(\.enclosingPlaces))
        // An iteration that tolerated a failure has finished with its node. In a call, the failure ends the prefix.
        let iterations = self.finished.filter { $0.hasSuffix("]") }
        let failed = self.commands.filter {
            [.failed, .unverified].contains($0.state) && !$0.place.isInside(anyOf: iterations)
        }
        self.finished.subtract(failed.flatMap(\.place.enclosingPlaces))
        let calls = self.finished.filter { !$0.hasSuffix("]") && !$0.isInside(anyOf: iterations) }
        self.finished.subtract(calls.filter(self.mustReadAgain))
        self.finished.formIntersection(self.commands.flatMap(\.place.enclosingPlaces))
        self.finished = self.finished.filter { !$0.isInside(anyOf: self.finished) && !StepKey($0).isFailureHandling }
    }

    /// Whether a finished call's own readings decided its changes or outputs, so that the retry enters it to compare them.
    ///
    /// A call that has made and ended a temporary change, such as a stop, cannot be entered without repeating that.
    private func mustReadAgain(_ call: String) -> Bool {
        let own = self.commands.filter { $0.place.hasPrefix(call + "/") }
        guard let last = own.last,
            !own.contains(where: { $0.isStop || $0.state == .cleanedUp || StepKey($0.place).isFailureHandling })
        else {
            return false
        }
        let (plan, prefix) = (self.journal.binding.plan, call.stepPath + "/")
        let states = plan.stepPaths.filter { $0.path.hasPrefix(prefix) }.map { plan[$0.id] }.filter {
            $0.decidesChanges(in: plan)
        }
        let used = states.flatMap {
            ([$0.when].compactMap { $0 } + $0.choosingExpressions).map(\.cel) + $0.sentExpressions
        }.stepsRead
        let places = self.log.readings.keys.filter { used.contains(StepKey($0).stepName.text) } + self.log.facts.keys
        let end = self.log.outputs[call] == nil ? self.time(of: last) : .max
        return places.contains { $0.hasPrefix(call + "/") && self.log.entered[$0, default: 0] < end }
    }
}

extension RunWork {
    /// The step at which a loop, a `parallel` or a call has failed; other iterations may have gone on after it.
    fileprivate var lastStep: StepName? {
        let place = self.failedPlace
        let inside = self.entered.filter { $0.key.isWithin(place) && !StepKey($0.key).isFailureHandling }
        let failed = self.entries.first { entry in
            entry.role == .step && entry.result != .succeeded && inside[entry.command.place] != nil
                && self.finished[String(entry.command.place.list.dropLast())] == nil
                && !inside.contains { $0.value > entry.time && $0.key.hasPrefix(entry.command.place.list) }
        }
        return (failed?.command.place ?? inside.max { $0.value < $1.value }?.key).map { StepKey($0).stepName }
    }
}
