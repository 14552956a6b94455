// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Builds the ``EarlierWork`` of a retry, with the differences that are known before it starts.
extension RetryPlan {
    /// The number of bytes of outputs and readings that a retry takes over; further ones are unknown to it.
    private static let outputLimit = 4 << 20

    /// The work of a retry that skips nothing; it still knows which files it has replaced.
    package var workToStartOver: EarlierWork {
        var work = EarlierWork(run: self.journal.binding.run)
        (work.cleanups, work.trace) = (self.log.cleanups, EarlierWork.Trace())
        work.commands = self.commands.filter { $0.file != nil }.map { write in
            var write = write
            (write.state, write.doubt) = (.repeated, nil)
            return write
        }
        return work
    }

    /// The last completed write of each file, which must still be on its host.
    package var writes: [EarlierWork.Command] {
        var seen: Set<WorkLog.Lane> = []
        return self.commands.reversed().filter { command in
            command.state.isCompleted
                && command.file.map { seen.insert(WorkLog.Lane(place: $0.path, target: command.target)).inserted }
                    ?? false
        }
    }

    /// The nodes that the run left drained and did not bring up; if one serves now, an operator may have returned it too.
    package var drainedWhileDown: [NodeName] {
        let (down, keptServing) = (Set(self.log.stoppedNodes + self.log.missingNodes), self.log.keptServingNodes)
        return Set(self.commands.filter(\.state.isCompleted).flatMap { $0.drained ?? [] }).sorted().filter { node in
            // A node that serves after the run's own start has not been changed by anyone else.
            let last = self.commands.last { $0.target == node }
            let isStarted = last.map { $0.state.isCompleted && [.starts, .restarts].contains($0.effect) } == true
            let hasFailed = last.map { $0.state == .failed && ($0.effect.takesDown || $0.effect == .starts) } == true
            return (hasFailed || down.contains(node) && !isStarted) && !keptServing.contains(node)
        }
    }

    package var startedAt: Instant {
        self.journal.entries.first { if case .started = $0.event { true } else { false } }?.event.moment ?? self.endedAt
    }

    var endedAt: Instant {
        self.journal.entries.map(\.event.moment).max() ?? Instant(milliseconds: 0)
    }

    /// The reason that the run's work cannot be compared, if it is known only in part.
    package var uncertainty: String? {
        self.log.isPartial
            ? "this version knows the earlier work only from its records, and cannot compare it"
            : nil
    }

    /// Returns the time of a command's end, or of the run's start for one that a still earlier run sent.
    package func moment(of command: EarlierWork.Command) -> Instant {
        self.log.moments[command.lane] ?? self.startedAt
    }

    /// Returns the work for a retry with this plan and inventory.
    ///
    /// `findings` says what has changed about a command outside the run: a file, a secret, or a drained node. They
    /// matter only for work that the retry would skip, and the `later` runs also for work that it sends.
    package func work(
        for retry: RunBinding,
        findings: [EarlierWork.Command: String] = [:],
        later: LaterRuns? = nil
    ) -> EarlierWork {
        let edit = PlanEdit(from: self.journal.binding.plan, to: retry.plan)
        var work = self.workToStartOver
        work.finished = self.finished.sorted()
        work.commands = self.commands.map { command in
            let found = [later?.change(of: command.target, after: self.moment(of: command)), findings[command]]
            var command = command
            let block = command.place.enclosingPlaces.first(where: self.finished.contains)
            if block == nil, !command.state.isCompleted, edit.replaces(command.place) {
                (command.state, command.doubt) = (.repeated, nil)
            }
            if command.state.isCompleted || block != nil {
                let replacement = self.replacement(of: command.target, in: retry.inventory)
                command.doubts += ([replacement] + found + [block.flatMap(edit.change(inside:))]).compactMap { $0 }
            }
            if block != nil {
                (command.output, command.details) = (command.file == nil ? nil : command.output, nil)
            }
            return command
        }
        self.addDoubtsOfOrder(to: &work.commands)
        work.trace = self.trace(before: work.commands, adding: edit.addedSteps)
        let (missing, postponed) = (self.log.missingNodes, self.log.postponedNodes)
        work.trace?.missingNodes = missing.isEmpty ? nil : missing
        work.trace?.postponedNodes = postponed.isEmpty ? nil : postponed
        work.trace?.laterRuns = later?.record.targets.isEmpty == false ? later?.record : nil
        work.outputs = self.log.outputs.filter { self.finished.contains($0.key) }
        work.dropOutputs(beyond: Self.outputLimit)
        return work
    }

    /// Describes how a name has come to mean another machine.
    private func replacement(of name: NodeName?, in inventory: Inventory) -> String? {
        guard let name, let old = self.journal.binding.inventory[name], let new = inventory[name] else {
            return nil
        }
        // A pod gets a new address whenever it restarts.
        let addresses = [old, new].map { node in
            (node.pod == nil ? node.host : "its pod") + (node.ssh.map { " (SSH \($0.address):\($0.port))" } ?? "")
        }
        guard addresses[0] == addresses[1] else {
            return "the address of \(name) was \(addresses[0]), and is \(addresses[1]) now"
        }
        let keys = [old, new].map { Set($0.ssh?.hostKeys ?? []) }
        return keys.allSatisfy { !$0.isEmpty } && keys[0].isDisjoint(with: keys[1])
            ? "\(name) has another host key now" : nil
    }

    /// Whether the retry will send a command or ask about it, whatever it observes.
    func endsPrefix(_ command: EarlierWork.Command) -> Bool {
        command.doubt != nil || !command.state.isCompleted && !command.place.isInside(anyOf: self.finished)
    }

    /// Adds the doubts that follow from a command's position among the others.
    private func addDoubtsOfOrder(to commands: inout [EarlierWork.Command]) {
        let ended = self.ended
        var lasting: [EarlierWork.Command] = []
        for (index, command) in commands.enumerated() {
            let isLinked = { (other: EarlierWork.Command) in self.dependence.links(other.lane, command.lane) }
            var doubt: String?
            if command.state == .mustHold {
                lasting += command.effect == .stops ? [command] : []
            } else if command.state.isCompleted, !command.isStop, command.effect != .starts {
                doubt = lasting.first { isLinked($0) && $0.encloses(command, ended: ended) }.map {
                    "it ran while the service was stopped (\($0.lane.text)), and the service may have started since"
                }
            } else if command.state == .failed, self.endsPrefix(command) {
                doubt = commands[index...].first { $0.state.isCompleted && isLinked($0) }.map {
                    "run \(command.run) went on to '\($0.place)' after '\(command.place)' had failed"
                }
            }
            commands[index].doubts += [doubt].compactMap { $0 }
        }
        let open = commands.indices.filter { self.endsPrefix(commands[$0]) }
        for (index, stop) in commands.enumerated() where stop.isStop && stop.state == .done && stop.doubt == nil {
            let range = index..<(self.end(ofStop: index) ?? index)
            let inner = open.first { range.contains($0) && self.dependence.links(stop.lane, commands[$0].lane) }
            commands[index].doubt = inner.map {
                "the service was started again, and \(commands[$0].lane.text) can be sent only inside the stop"
                    + (commands[$0].doubts.first.map { "; \($0)" } ?? "")
            }
        }
    }
}

extension EarlierWork {
    fileprivate mutating func dropOutputs(beyond limit: Int) {
        var budget = OutputBudget(room: limit)
        for index in self.commands.indices where !budget.admits(self.commands[index].output) {
            self.commands[index].output = nil
        }
        for place in self.finished where !budget.admits(nil, self.outputs?[place] ?? [:]) {
            self.outputs?[place] = nil
        }
        if var readings = self.trace?.readings {
            budget.trim(&readings)
            self.trace?.readings = readings
        }
    }
}
