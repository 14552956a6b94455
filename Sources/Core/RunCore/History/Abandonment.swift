// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunPlan
package import RunVocabulary

/// Ends an unfinished run that today's rules cannot continue; it sends nothing, and holds whatever may be out of service.
package struct Abandonment: Sendable {
    private var journal: RunJournal
    private let difference: RunDifference

    package init(of journal: RunJournal, because difference: RunDifference) {
        (self.journal, self.difference) = (journal, difference)
    }

    /// The commands without a result whose receipts can be read.
    package var inquiries: [Action] {
        let directory = StepDirectory(of: self.journal.binding)
        return self.journal.commands.filter { $0.began != nil && $0.ending == nil }.map(\.action).filter { action in
            switch action.command {
            // These leave no receipt, so an inquiry would send them again.
            case .request: false
            case .arguments(let words) where action.target == nil && words.first == "selfheal": false
            case .arguments, .script: directory[action.step] != nil
            }
        }
    }

    /// Returns the entries that settle the commands without a result, and end the run.
    package mutating func entries(with reports: [EffectID: CommandReport], at moment: Instant) -> [JournalEntry] {
        let count = self.journal.entries.count
        var absences = RecordedAbsences(of: self.journal.binding, StepDirectory(of: self.journal.binding))
        for entry in self.journal.entries {
            absences.add(entry)
        }
        for command in self.journal.commands where command.ending == nil {
            let fallback: CommandReport.Ending =
                command.began == nil
                ? .notSent(reason: "the run has ended") : .inDoubt(reason: "the engine stopped, and it has no receipt")
            let report = reports[command.action.effect] ?? CommandReport(fallback)
            var entry = JournalEntry(.ended(command.action.effect, report, at: moment))
            let returned = Set(absences.add(entry)).filter { absences.byNode[$0] == nil }
            entry.effects = returned.sorted().filter { self.journal.state.heldNodes[$0] != nil }.map {
                .note(.returned($0))
            }
            self.journal.append(entry)
        }
        return self.journal.entries.dropFirst(count) + [self.ending(after: count, absences, at: moment)]
    }

    private func ending(after count: Int, _ absences: RecordedAbsences, at moment: Instant) -> JournalEntry {
        let (binding, state) = (self.journal.binding, self.journal.state)
        var machine = self.journal.newMachine()
        // The stored decisions of these events are today's, so handling them cannot fail.
        for entry in self.journal.entries.prefix(self.difference.record - 1) {
            _ = try? machine.handle(entry.event)
        }
        var steps = RecordedSteps(after: machine)
        let owed = OwedWork(by: self.journal, steps.directory)
        let leftovers = self.leftovers(absences, owed, &steps)
        let settled = Set(self.journal.entries.dropFirst(count).compactMap(\.event.effect))
        let added = self.journal.commands.filter { settled.contains($0.action.effect) }.compactMap(\.doubt)
        let doubts = state.position.doubts + added

        let cause =
            "this version of Selfheal cannot continue it (\(self.difference))"
        var entry = JournalEntry(.abandoned(reason: cause, at: moment))
        for gate in state.openGates {
            entry.effects += [.closeGate(gate.step), .note(.left(gate.step, .cancelled, reason: "the run has ended"))]
        }
        entry.effects += added.map { .note(.inDoubt($0.step, $0.target, reason: $0.reason)) }
        entry.effects += leftovers.isEmpty ? [] : [.note(.summary(EndingSummary(results: [], leftovers: leftovers)))]
        let hasChanged = !self.journal.changes.isEmpty || !leftovers.isEmpty
        let reason = "\(cause), so it has ended without sending anything more"
        if hasChanged {
            let left = leftovers.isEmpty ? "" : ". Left behind: \(leftovers.text)"
            let text = "\(reason)\(left). To continue: selfheal retry \(binding.run)"
            let step = state.runningSteps.last ?? self.journal.changes.last?.action.step ?? "run"
            entry.effects.append(.note(.cleanupStopped(step, reason: text, channels: binding.plan.failureChannels)))
            // The channels of `report_to` get this instead of the escalation.
            entry.effects += (binding.plan.reportTo.map { [$0] } ?? []).map { channels in
                let (id, message) = (
                    NoticeID("\(binding.run)-abandoned"), "Run \(binding.run) needs an operator: \(text)"
                )
                return .notify(
                    Notice(id: id, step: "report_to", channels: channels, severity: .critical, message: message)
                )
            }
        }
        entry.effects.append(.finish(.escalated, reason: reason))
        entry.position = RunPosition(doubts: doubts)
        var ended = self.journal
        ended.append(entry)
        entry.work = steps.work(of: ended, absences, owing: owed.cleanups)
        return entry
    }

    private func leftovers(_ absences: RecordedAbsences, _ owed: OwedWork, _ steps: inout RecordedSteps) -> Leftovers {
        let held = self.journal.state.heldNodes
        let isOut = { (absence: Absence) in held[absence.node] != nil }
        // The commands do not show why the run holds these, as when it waits for a node that it has returned.
        let others = held.filter { absences.byNode[$0.key] == nil }
        var leftovers = Leftovers(
            stopped: absences.latest(.stop).filter(isOut)
                + others.sorted { $0.key < $1.key }.map { Absence(node: $0, step: $1, state: .returning) },
            notUndone: owed.undos,
            cleanup: owed.cleanups,
            drained: absences.latest(.drain).filter(isOut)
        )
        for key in (leftovers.stopped + leftovers.drained).map(\.step) + owed.undos + owed.cleanups {
            leftovers.names[key] = steps.name(of: key)
        }
        return leftovers
    }
}

extension RunJournal.Command {
    /// The doubt that an operator must settle, if it is a change whose result is unknown.
    var doubt: RunMachine.Doubt? {
        guard case .inDoubt(let reason, _)? = self.ending?.report.ending, self.action.effectClass.isMutating else {
            return nil
        }
        return RunMachine.Doubt(step: self.action.step, target: self.action.target, reason: reason)
    }
}
