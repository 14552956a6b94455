// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunPlan
package import RunVocabulary

/// A run whose journal has events without decisions, as versions up to 0.5.0 stored it.
///
/// Its conversion replays it for as long as today's rules agree with everything that was stored.
package struct UnconvertedRun: Sendable {
    /// The thing that the run's row says an operator must do.
    package enum Wait: Sendable {
        case answer
        case resume
        case settle
    }

    let binding: RunBinding
    let bindingDigest: @Sendable () -> String?
    let events: [RunEvent]
    package var outcome: RunOutcome?
    package var wait: Wait?
    /// The time in the run's row, which for an ended run is that of its end.
    package var updatedAt = Instant(milliseconds: .max)
    package var audit = AuditedRun()

    package init(of binding: RunBinding, events: [RunEvent], bindingDigest: @escaping @Sendable () -> String?) {
        (self.binding, self.events, self.bindingDigest) = (binding, events, bindingDigest)
    }

    package func converted() -> RunJournal {
        var journal = RunJournal(of: self.binding, bindingDigest: self.bindingDigest)
        var machine = journal.newMachine()
        let (entries, difference) = self.replay(on: &machine)
        guard let difference else {
            return RunJournal(of: self.binding, entries: entries, bindingDigest: self.bindingDigest)
        }
        var agreed = journal.newMachine()
        // The replay has handled these events before.
        for entry in (try? agreed.entries(for: self.events.prefix(difference.record - 1))) ?? [] {
            journal.append(entry)
        }
        var steps = RecordedSteps(after: agreed)
        steps.adoptLists(of: machine)
        return self.completing(journal, fromRecordsBecause: difference.text, &steps)
    }

    /// Returns the first record whose decisions a later record, the audit log or the run's row contradicts.
    private func replay(on machine: inout RunMachine) -> ([JournalEntry], RunDifference?) {
        var (entries, pending, begun) = ([JournalEntry](), PendingRequests(), [EffectID: Int]())
        var (actions, requests) = ([EffectID: Action](), [RequestID: (record: Int, effect: RunEffect)]())
        let digests = Set(self.audit.questions.map(\.digest))
        var asked: Set<String> = []
        // The latest record that can have caused the next one.
        var cause = 1
        func differ(_ text: String, at record: Int? = nil) -> ([JournalEntry], RunDifference?) {
            ([], RunDifference(record: record ?? cause, text: text))
        }
        for (index, event) in self.events.enumerated() {
            if let complaint = pending.complaint(about: event, wakeAt: machine.wakeAt) {
                guard case .began(let effect, _) = event,
                    let step = StepDirectory(of: self.binding).origin(of: effect)?.step
                else {
                    return differ(complaint, at: pending.origin(ofVote: event))
                }
                return differ("the run sent a command of '\(step)', and this version would do something else first")
            }
            switch event {
            case .began(let effect, _):
                let audited = self.audit.commands[effect]?.dropFirst(begun[effect, default: 0]).first
                begun[effect, default: 0] += 1
                if let action = actions.removeValue(forKey: effect), audited?.matches(action) == false {
                    return differ("the run sent another command for '\(action.step)' than this version would")
                }
            case .observed(let id, _, _), .probed(let id, _, _):
                if let request = requests.removeValue(forKey: id), !event.answers(request.effect) {
                    return differ("the run sent other probes than this version would", at: request.record)
                }
            default: break
            }
            if case .began = event {} else { cause = index + 1 }
            do {
                entries.append(try machine.entry(for: event))
            } catch {
                return differ(error.message)
            }
            pending.take(event, entries[index].effects)
            for effect in entries[index].effects {
                switch effect {
                case .act(let action): actions[action.effect] = action
                case .observe(let id, _), .probe(let id, _): requests[id] = (cause, effect)
                case .openGate(let gate):
                    asked.insert(gate.digest)
                    if !digests.contains(gate.digest), self.audit.questions.contains(where: { $0.step == gate.step }) {
                        return differ(
                            "the question at '\(gate.step)' covered other values or nodes than in this version"
                        )
                    }
                case .finish(let outcome, _) where outcome != self.outcome:
                    return differ("this version would end the run as \(outcome.rawValue) here")
                default: break
                }
            }
        }
        if let question = self.audit.questions.first(where: { !asked.contains($0.digest) }),
            let record = self.events.firstIndex(where: { $0.moment >= question.at })
        {
            return differ("the run asked a question at '\(question.step)', and this version would not", at: record + 1)
        }
        if let contradiction = self.contradiction(ofRowBy: machine), !entries.isEmpty {
            return differ(contradiction, at: entries.firstIndex { $0.outcome != nil }.map { $0 + 1 })
        }
        if !entries.isEmpty {
            entries[entries.count - 1].position = machine.position
        }
        return (entries, nil)
    }

    private func contradiction(ofRowBy machine: RunMachine) -> String? {
        let isInDoubt = !machine.position.doubts.isEmpty
        switch (self.outcome, self.wait) {
        case (let outcome?, _) where machine.outcome == nil:
            return "the run ended as \(outcome.rawValue), and this version would go on"
        case (.some, _) where isInDoubt != (self.wait == .settle), (nil, .settle) where !isInDoubt:
            return "the run has other commands in doubt than it would have in this version"
        case (nil, .resume) where machine.pause == nil: return "the run is paused, and this version would go on"
        case (nil, .answer) where machine.openGates.isEmpty:
            return "the run waits for an answer, and this version would not ask"
        default: return nil
        }
    }
}

extension RunEvent {
    /// Whether it has the results of this probe, as far as their kind and their targets show.
    fileprivate func answers(_ effect: RunEffect) -> Bool {
        switch (self, effect) {
        case (.observed(_, let reports, _), .observe(_, let nodes)):
            Set(reports.compactMap(\.target)).isSubset(of: nodes)
        case (.probed(_, let reports, _), .probe(_, let probe)):
            Set(reports.compactMap(\.target)).isSubset(of: probe.targets)
        default: false
        }
    }
}
