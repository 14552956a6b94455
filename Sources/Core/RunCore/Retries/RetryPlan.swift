// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// Decides from the journal of a run that ended early which of its commands a retry skips.
package struct RetryPlan: Sendable {
    /// A command of the earlier run that the retry sends again.
    package struct Repeat: Hashable, Sendable {
        package let command: EarlierWork.Command
        package let reason: String
    }

    /// The number of bytes of output that a retry takes over; the output of further commands is unknown to it.
    private static let outputLimit = 4 << 20

    package private(set) var work: EarlierWork
    package private(set) var repeats: [Repeat] = []
    /// The commands with which `on_failure` or `finally` changed something, so that the operator must choose where to continue.
    package private(set) var laterChanges: [EarlierWork.Command] = []
    /// The places of the iterations that the earlier run did not begin.
    package private(set) var iterationsLeft: [String] = []
    /// The targets to which a step that had begun did not send its command.
    package private(set) var targetsLeft: [(place: String, step: StepName, target: NodeName)] = []
    /// The machine at the end of the journal.
    package let machine: RunMachine
    /// The step at which the run ended, or `nil` if it did not start.
    package let lastStep: StepName?
    /// The steps at which a retry can continue, in the order in which they were last entered.
    package let reachedSteps: [StepName]

    private let log: WorkLog
    private var kept: [WorkLog.Entry] = []

    /// Replays a journal; with `first`, the commands of that step and of all later ones are sent again.
    package init(after events: [RunEvent], of binding: RunBinding, from first: StepName? = nil) throws(ReplayError) {
        var machine = RunMachine(recording: binding)
        for event in events {
            _ = try machine.handle(event)
        }
        let log = machine.knowledge.work?.value ?? WorkLog(after: nil)
        let entered = log.entered.filter { !StepKey($0.key).isFailureHandling }
        let times = Dictionary(entered.map { (StepKey($0.key).stepName, $0.value) }) { max($0, $1) }
        self.machine = machine
        self.log = log
        self.work = EarlierWork(run: binding.run)
        self.reachedSteps = times.sorted { $0.value < $1.value }.map(\.key)
        // A loop or a call has failed at the last step inside it.
        let failed = log.place(of: StepKey(machine.knowledge.failedStep))
        let inside = entered.filter {
            $0.key == failed || $0.key.hasPrefix(failed + "[") || $0.key.hasPrefix(failed + "/")
        }
        self.lastStep = inside.max { $0.value < $1.value }.map { StepKey($0.key).stepName } ?? self.reachedSteps.last

        // The last step did not complete, so continuing there repeats nothing.
        let cutoff = first.flatMap { $0 == self.lastStep ? nil : times[$0] }
        self.decide(resendingAfter: cutoff)
        let known = Set(
            (self.work.commands + self.repeats.map(\.command)).map { WorkLog.Lane(place: $0.place, target: $0.target) }
        )
        for (place, targets) in log.targets.sorted(by: { $0.key < $1.key })
        where !place.enclosingPlaces.contains(where: self.work.finished.contains) {
            let left = targets.filter { !known.contains(WorkLog.Lane(place: place, target: $0)) }
            self.targetsLeft += left.map { (place, StepKey(place).stepName, $0) }
        }
        let begun = Set(log.entered.keys.flatMap(\.enclosingPlaces)).union(log.finished)
        self.iterationsLeft = log.iterations.sorted { $0.key < $1.key }.flatMap(\.value).filter {
            !begun.contains($0) && !self.work.finished.contains($0)
        }
    }

    private mutating func decide(resendingAfter cutoff: Int?) {
        let own = self.log.entries.filter { $0.command.effect.isMutating }
        var finished = self.log.finished.union(self.log.earlier?.finished ?? [])
        let reversals = own.filter { $0.role == .reversal }
        // An undo runs after its iteration has finished, but a cleanup is a part of it.
        let undone = Set(reversals.filter { $0.key.text.hasPrefix("undo/") }.flatMap(\.command.place.enclosingPlaces))
            .intersection(finished)
        finished.subtract(undone)
        self.work.cleanups = self.log.inheritedCleanups + self.machine.knowledge.undoneCleanup.map(self.log.place)
        finished.subtract(self.work.cleanups.flatMap(\.enclosingPlaces))
        self.kept = self.latest(of: own.filter { $0.role == .step })

        self.resend("its iteration or call was undone") { entry in
            entry.command.place.enclosingPlaces.contains(where: undone.contains)
                && !entry.command.place.enclosingPlaces.contains(where: finished.contains)
        }
        if let cutoff {
            finished.subtract(self.kept.filter { $0.time > cutoff }.flatMap(\.command.place.enclosingPlaces))
            self.resend("you chose to continue before it") { $0.time > cutoff }
        }
        self.markLastingStops(in: own, finished: finished)
        // A stop that must still hold is checked, even in an iteration that has finished.
        let open = self.kept.filter { $0.command.state == .mustHold }
        finished.subtract(open.flatMap(\.command.place.enclosingPlaces))
        finished.formIntersection(self.kept.flatMap(\.command.place.enclosingPlaces))
        let isSkippedWhole = { [finished] (entry: WorkLog.Entry) in
            entry.command.place.enclosingPlaces.contains(where: finished.contains)
        }

        for reversal in reversals where !isSkippedWhole(reversal) {
            self.apply(reversal, except: isSkippedWhole)
        }
        self.resendFailures(except: isSkippedWhole)
        self.laterChanges = own.filter { $0.role == .failureHandling && !isSkippedWhole($0) }.map(\.command)
        self.work.finished = finished.sorted()
        self.keep(except: isSkippedWhole)
        self.keepOutputs()
    }

    /// Returns the last entry of each command, followed by the commands of still earlier runs that this run did not reach.
    private func latest(of entries: [WorkLog.Entry]) -> [WorkLog.Entry] {
        var seen: Set<WorkLog.Lane> = []
        let latest = entries.reversed().filter { seen.insert($0.lane).inserted }.reversed()
        let inherited = (self.log.earlier?.commands ?? []).filter(\.effect.isMutating).map {
            WorkLog.Entry(command: $0, key: StepKey($0.place), role: .step, result: .succeeded, time: .max)
        }
        return (latest + inherited.filter { !seen.contains($0.lane) }).map { entry in
            var entry = entry
            if entry.result == .unverified {
                entry.command.state = .unverified
            }
            return entry
        }
    }

    private mutating func resend(_ reason: String, where isMeant: (WorkLog.Entry) -> Bool) {
        self.repeats += self.kept.filter(isMeant).map { Repeat(command: $0.command, reason: reason) }
        self.kept.removeAll(where: isMeant)
    }

    /// Marks the stops and fences that nothing has reversed.
    private mutating func markLastingStops(in all: [WorkLog.Entry], finished: Set<String>) {
        let skipped = Set(self.log.earlier?.finished ?? []).intersection(finished)
        let reversed = Set(all.filter { $0.role == .reversal && $0.result == .succeeded }.map(\.command.place))
        // The `finally` of a call that has finished counts as a part of it.
        let ofCalls = all.filter {
            $0.role == .failureHandling && $0.command.place.enclosingPlaces.contains(where: finished.contains)
        }
        var started: [NodeName?: Int] = [:]
        for entry in ofCalls where entry.hasCompleted && entry.command.effect.bringsUp {
            started[entry.command.target] = entry.time
        }
        for index in self.kept.indices.reversed() where self.kept[index].hasCompleted {
            let (command, time) = (self.kept[index].command, self.kept[index].time)
            if command.effect.bringsUp {
                started[command.target] = max(time, started[command.target] ?? 0)
            } else if command.effect == .stops || command.effect == .fences, command.state != .uncertain,
                !command.place.enclosingPlaces.contains(where: skipped.contains)
            {
                let isOver = started[command.target] ?? 0 >= time || reversed.contains(command.place)
                self.kept[index].command.state = isOver ? .done : .mustHold
            }
        }
    }

    /// Sends a reversed command again, and with it the later steps that reverse it too.
    private mutating func apply(_ reversal: WorkLog.Entry, except isSkippedWhole: (WorkLog.Entry) -> Bool) {
        let (place, target) = (reversal.command.place, reversal.command.target)
        // The reversal may run elsewhere, as on a load balancer. It then covers all targets of its step.
        let isPerTarget =
            self.kept.contains { $0.lane == reversal.lane }
            || self.repeats.contains { $0.command.place == place && $0.command.target == target }
        let isReversed = { (entry: WorkLog.Entry) in
            entry.command.place == place && (!isPerTarget || entry.command.target == target)
                || entry.command.place.hasPrefix(place + "/")
        }
        guard reversal.result == .succeeded else {
            for index in self.kept.indices
            where isReversed(self.kept[index]) && self.kept[index].command.state != .mustHold {
                self.kept[index].command.state = .uncertain
            }
            return
        }
        let reversed = self.kept.filter(isReversed)
        self.resend(reversal.key.text.hasPrefix("undo/") ? "it was undone" : "it was cleaned up", where: isReversed)
        guard let time = reversed.map(\.time).min() else {
            return
        }
        let stopped = Set(reversed.filter(\.command.effect.takesDown).map(\.command.target))
        self.resend("it reverses '\(place)', which is sent again") { entry in
            let command = entry.command
            return entry.time > time && !isSkippedWhole(entry)
                && (command.digest == reversal.command.digest && command.target == target
                    || command.effect == .starts && stopped.contains(command.target))
        }
    }

    /// Sends the failed commands again; a command that followed one on the same target may then have to be repeated too.
    private mutating func resendFailures(except isSkippedWhole: (WorkLog.Entry) -> Bool) {
        for failed in self.kept where !failed.hasCompleted && !isSkippedWhole(failed) {
            for index in self.kept.indices
            where self.kept[index].time > failed.time && self.kept[index].command.target == failed.command.target
                && self.kept[index].command.place.hasPrefix(failed.command.place.list)
                && self.kept[index].command.effect != .starts
                && !isSkippedWhole(self.kept[index])
            {
                self.kept[index].command.state = .uncertain
            }
        }
        self.resend("it did not succeed") { !$0.hasCompleted && !isSkippedWhole($0) }
        self.kept.removeAll { !$0.hasCompleted }
    }

    /// Fills in the outputs of the calls that are skipped whole.
    private mutating func keepOutputs() {
        var bytes = 0
        let outputs = self.work.finished.compactMap { place -> (String, [String: Fact])? in
            guard let facts = self.log.outputs[place] else {
                return nil
            }
            bytes += facts.values.reduce(0) { $0 + $1.value.text.utf8.count }
            return bytes > Self.outputLimit ? nil : (place, facts)
        }
        self.work.outputs = outputs.isEmpty ? nil : Dictionary(outputs) { $1 }
    }

    /// Fills in the commands, and the readings that preceded them and that a check compares with.
    private mutating func keep(except isSkippedWhole: (WorkLog.Entry) -> Bool) {
        let compared = self.machine.binding.plan.comparedSteps
        let needed = self.kept.filter { !isSkippedWhole($0) }
        func isBaseline(_ place: String, _ target: NodeName?, _ time: Int) -> Bool {
            compared.contains(StepKey(place).stepName)
                && needed.contains {
                    $0.time > time && $0.command.place.hasPrefix(place.list)
                        && (target == nil || $0.command.target ?? target == target)
                }
        }
        let readings = self.log.entries.filter { !$0.command.effect.isMutating && $0.result == .succeeded }
        let inherited = (self.log.earlier?.commands ?? []).filter { old in
            !old.effect.isMutating
                && !readings.contains { $0.lane == WorkLog.Lane(place: old.place, target: old.target) }
        }
        var commands = inherited.filter { isBaseline($0.place, $0.target, 0) }
        commands += readings.filter { isBaseline($0.command.place, $0.command.target, $0.time) }.map(\.command)
        commands += self.kept.map { entry in
            var command = entry.command
            command.output = isSkippedWhole(entry) ? nil : command.output
            return command
        }
        var bytes = 0
        for index in commands.indices {
            bytes += commands[index].output.map { $0.standardOutput.utf8.count + $0.standardError.utf8.count } ?? 0
            commands[index].output = bytes > Self.outputLimit ? nil : commands[index].output
        }
        self.work.commands = commands
        let probes = self.log.probes + (self.log.earlier?.baselines ?? []).map { WorkLog.Probe(result: $0, time: 0) }
        var seen: Set<WorkLog.Lane> = []
        self.work.baselines = probes.filter { probe in
            seen.insert(WorkLog.Lane(place: probe.result.place, target: probe.result.target)).inserted
                && isBaseline(probe.result.place, probe.result.target, probe.time)
        }.map(\.result)
    }
}

extension WorkLog.Entry {
    fileprivate var lane: WorkLog.Lane {
        WorkLog.Lane(place: self.command.place, target: self.command.target)
    }

    fileprivate var hasCompleted: Bool {
        self.result == .succeeded || self.result == .unverified
    }
}

extension String {
    /// The places of the iterations and calls around this place, outermost first.
    package var enclosingPlaces: [String] {
        self.indices.filter { self[$0] == "/" }.map { String(self[..<$0]) }
    }
}

extension EffectClass {
    fileprivate var bringsUp: Bool {
        self == .starts || self == .restarts
    }
}
