// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The first record after which today's rules decide differently from a stored run.
package struct RunDifference: Error, Hashable, Sendable, CustomStringConvertible {
    /// The number of the record, counted from one.
    package let record: Int
    package let text: String

    package init(record: Int, text: String) {
        (self.record, self.text) = (record, text)
    }

    package var description: String {
        "at record \(self.record), \(self.text)"
    }
}

/// Compares a run's stored decisions with those of today's rules.
extension RunJournal {
    /// Returns the machine after the last event; that of an ended run has only its stored ending.
    ///
    /// - Throws: ``RunDifference`` if the run has not ended, and today's rules cannot continue it.
    package func machine() throws(RunDifference) -> RunMachine {
        guard let outcome = self.state.outcome else {
            return try self.replayed()
        }
        return RunMachine(of: self.binding, endedAs: outcome, self.state.reason, leaving: self.state.position.doubts)
    }

    /// `nil` if today's rules reach the same commands, questions and holds.
    package var difference: RunDifference? {
        do {
            _ = try self.replayed()
            return nil
        } catch {
            return error
        }
    }

    /// Returns a machine that has not started, and whose gates have the digests that the run's votes quote.
    package func newMachine() -> RunMachine {
        RunMachine(recording: self.binding, digest: self.bindingDigest())
    }

    private func replayed() throws(RunDifference) -> RunMachine {
        if let gap = self.state.gap {
            throw gap
        }
        var machine = self.newMachine()
        let answered = Set(self.entries.compactMap(\.event.answeredRequest))
        for (index, entry) in self.entries.enumerated() {
            let effects: [RunEffect]
            do {
                effects = try machine.handle(entry.event)
            } catch {
                throw RunDifference(record: index + 1, text: error.message)
            }
            // A probe without a stored result has decided nothing.
            let stored = entry.effects.compactMap { Commitment($0, answered: answered) }
            if let text = stored.difference(to: effects.compactMap { Commitment($0, answered: answered) }) {
                throw RunDifference(record: index + 1, text: text)
            }
        }
        return machine
    }
}

/// The part of a decision that later records, votes or holds depend on; it has no wording.
private enum Commitment: Hashable {
    case command(EffectID, StepKey, NodeName?, Action.Command, Action.Setting, EffectClass, Action.Traffic)
    case stop(EffectID)
    case observation(RequestID, [NodeName])
    case probe(RequestID, ProbeRequest.Question, [NodeName: ProbeRequest.Question], [NodeName])
    /// The digest covers the values in the question, and its scope.
    case question(StepKey, Gate.Kind, digest: String, [Approver], needed: Int)
    case vote(StepKey, PersonName)
    case answer(StepKey)
    case pause([PauseCause])
    case continuation
    case doubt(StepKey, NodeName?)
    case hold(NodeName)
    case release(NodeName)
    case ending(RunOutcome)

    init?(_ effect: RunEffect, answered: Set<RequestID>) {
        switch effect {
        case .act(let act):
            self = .command(act.effect, act.step, act.target, act.command, act.setting, act.effectClass, act.traffic)
        case .stop(let effect): self = .stop(effect)
        case .observe(let id, let nodes) where answered.contains(id): self = .observation(id, nodes)
        case .probe(let id, let probe) where answered.contains(id):
            self = .probe(id, probe.question, probe.questionsByTarget, probe.targets)
        case .openGate(let gate):
            self = .question(gate.step, gate.kind, digest: gate.digest, gate.from, needed: gate.needed)
        case .closeGate(let step): self = .answer(step)
        case .note(.voteCounted(let step, let vote, _, _)): self = .vote(step, vote.person)
        case .note(.paused(let report)) where report.occasion == .began: self = .pause(report.pauses.map(\.cause))
        case .note(.unpaused): self = .continuation
        case .note(.inDoubt(let step, let target, _)): self = .doubt(step, target)
        case .note(.tookDown(let node, _)): self = .hold(node)
        case .note(.returned(let node)): self = .release(node)
        case .finish(let outcome, _): self = .ending(outcome)
        case .observe, .probe, .inquire, .notify, .note: return nil
        }
    }

    /// The words that follow "decided to".
    var text: String {
        switch self {
        case .command(_, let step, let target, _, _, _, _):
            "send a command of '\(step)' to \(target?.text ?? "this machine")"
        case .stop(let effect): "stop the command \(effect)"
        case .observation(_, let nodes): "check the health of \(nodes.abbreviatedList)"
        case .probe(_, _, _, let nodes): "probe \(nodes.isEmpty ? "from this machine" : nodes.abbreviatedList)"
        case .question(let step, _, _, _, _): "ask a question at '\(step)'"
        case .vote(let step, let person): "count the vote of \(person) at '\(step)'"
        case .answer(let step): "close the question at '\(step)'"
        case .pause: "pause"
        case .continuation: "end its pause"
        case .doubt(let step, _): "leave '\(step)' in doubt"
        case .hold(let node): "hold \(node)"
        case .release(let node): "release \(node)"
        case .ending(let outcome): "end as \(outcome.rawValue)"
        }
    }
}

extension [Commitment] {
    /// Describes the first difference between these stored decisions and today's, in any order.
    fileprivate func difference(to current: Self) -> String? {
        guard self != current else {
            return nil
        }
        let (stored, today) = (Set(self), Set(current))
        switch (self.first { !today.contains($0) }?.text, current.first { !stored.contains($0) }?.text) {
        case (nil, nil): return nil
        case (let old?, nil): return "the run decided to \(old), and this version would not"
        case (nil, let new?): return "this version would \(new), and the run did not"
        case (let old?, let new?):
            return "the run decided to \(old), and this version would \(old == new ? "do that with other values" : new)"
        }
    }
}

extension RunEvent {
    fileprivate var answeredRequest: RequestID? {
        switch self {
        case .observed(let request, _, _), .probed(let request, _, _): request
        default: nil
        }
    }
}
