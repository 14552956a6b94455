// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Tells approvers what each answer leads to.
///
/// It is advice: no digest covers it, and no decision reads it.
package struct GateForecast {
    /// The words of a question's body, which leaves room for a title within 80.
    private static let wordLimit = 66
    /// A longer message does not shorten the forecast further.
    private static let messageLimit = 40

    private let gate: Gate
    private let machine: RunMachine
    private let approved: GateDryRun?
    private let permitted: PermittedChanges

    /// Creates a forecast; `approved` is `nil` if the dry run did not end in time.
    package init(at gate: Gate, of machine: RunMachine, approved: GateDryRun?) {
        (self.gate, self.machine) = (gate, machine)
        self.approved = approved?.ending == nil ? nil : approved
        self.permitted = PermittedChanges(at: gate, of: machine, asksAgain: approved?.ending == .asks)
    }

    /// The expected changes and the worst other one, and on a second line the result of a denial and of no answer.
    package var text: String {
        let (deadline, changes) = (self.deadline, self.approved?.changes ?? [])
        let words = self.gate.question.split(separator: "\n").filter { !$0.hasPrefix("Risk") }.joined(separator: " ")
        let room = Self.wordLimit - min(words.wordCount, Self.messageLimit) - deadline.wordCount
        // A certain local command, such as taking a lock, must not hide the changes on nodes that it prepares.
        let isTelling = changes.contains { $0.isCertain && $0.work.rank > 0 }
        var shown = isTelling ? changes.filter(\.isCertain) : changes
        let permitted = self.unfinishedWork
        while true {
            let sentences = [
                self.expectation(shown, omitting: changes.count - shown.count),
                self.worst(of: permitted, besides: shown),
            ]
            let action = sentences.compactMap { $0 }.joined(separator: " ")
            // Of equal steps the later ones are left out.
            guard action.wordCount > room, shown.count > 1,
                let least = shown.indices.reversed().min(by: { shown[$0].work.rank < shown[$1].work.rank })
            else {
                return Briefing(action: action, deadline: deadline).text
            }
            shown.remove(at: least)
        }
    }

    // MARK: An approval

    private func expectation(_ shown: [GateDryRun.Change], omitting omitted: Int) -> String {
        guard let approved, let ending = approved.ending else {
            return "The forecast was not ready in time."
                + (self.permitted.needsAnotherApproval ? " Selfheal expects to ask again before any change." : "")
        }
        let lead = "If you approve, \(self.machine.binding.retry == nil ? "Selfheal" : "this retry")"
        guard !shown.isEmpty else {
            guard case .finishes(let isEarly) = ending, !approved.mayAsk else {
                return "\(lead) expects to ask again before any change."
            }
            return "\(lead) expects to \(isEarly ? "stop early, without a change" : "change nothing")."
        }
        let (verbs, isCertain) = (Set(shown.map(\.work.verb)), shown.allSatisfy(\.isCertain))
        let stages = ForecastStage.all(
            of: approved.commands.filter { ($0.isCertain || !isCertain) && verbs.contains($0.work.verb) }.map(\.work)
        )
        // A loop that alternates between hosts has too many stages to list.
        let work =
            stages.count > shown.count + 1
            ? "repeat these steps in turn: \(shown.map(\.work.text).joined(separator: "; "))"
            : stages.map(\.text).joined(separator: ", then ")
        let bound = !approved.changes.allSatisfy(\.isCertain) ? "up to " : ""
        let more = omitted == 0 ? "" : " (and \(bound)\(omitted.counted("other step")))"
        let next = if case .asks = ending { ", then ask again" } else { "" }
        return "\(lead) \(isCertain ? "expects to" : "may") \(work)\(more)\(next)."
    }

    /// The expected and the permitted changes; a retry asks before it repeats finished work.
    private var unfinishedWork: [ForecastWork] {
        guard let expected = self.approved?.changes.map(\.work) else {
            return self.permitted.work
        }
        let commands = self.machine.knowledge.progress?.commands ?? []
        let finished = Set(commands.filter(\.state.isCompleted).compactMap(\.target)).subtracting(
            expected.flatMap(\.nodes)
        )
        return expected
            + self.permitted.work.compactMap { work in
                var rest = work
                rest.nodes.removeAll(where: finished.contains)
                return rest.nodes.isEmpty && !work.nodes.isEmpty ? nil : rest
            }
    }

    private func worst(of permitted: [ForecastWork], besides shown: [GateDryRun.Change]) -> String? {
        // A minor change is named only if nothing worse is expected.
        let floor = min(shown.map { max($0.work.effect.harm, 1) }.max() ?? 0, EffectClass.restarts.harm)
        let others = permitted.filter { $0.effect.harm >= floor }.compactMap { work -> ForecastWork? in
            guard let same = shown.first(where: { $0.work.verb == work.verb })?.work else {
                return work
            }
            var rest = work
            rest.unknownNodes = work.unknownNodes == nil ? nil : "other nodes"
            rest.nodes.removeAll(where: Set(same.nodes).contains)
            return same.unknownNodes != nil || rest.nodes.isEmpty && rest.unknownNodes == nil ? nil : rest
        }
        guard let worst = others.max(by: { $0.effect.harm < $1.effect.harm }) else {
            return nil
        }
        // The effect does not tell which of two wipes is worse, so each is named.
        var named = [worst]
        for other in others where other.verb == worst.verb || other.effect == .wipes {
            if let index = named.firstIndex(where: { $0.verb == other.verb }) {
                named[index].add(other)
                // The permitted nodes include those that are chosen later.
                named[index].unknownNodes = named[index].nodes.isEmpty ? named[index].unknownNodes : nil
            } else {
                named.append(other)
            }
        }
        return
            "\(shown.isEmpty ? "An approval lets it" : "It may also") \(named.map(\.text).joined(separator: ", and "))."
    }

    // MARK: A denial, or no answer

    private var deadline: String {
        let time = self.gate.deadlineText(at: self.machine.knowledge.now)
        let (denial, silence) = (self.result(of: .denied(by: "an approver")), self.result(of: .tooLate))
        return denial == silence
            ? "Without approval by \(time), \(denial)."
            : "If you deny, \(denial). Without an answer by \(time), \(silence)."
    }

    private func result(of answer: ApprovalGate.Answer) -> String {
        let refused = GateDryRun(refusing: self.gate, with: answer, of: self.machine)
        if let next = refused.changes.first {
            let harm = max(next.work.effect.harm, EffectClass.starts.harm)
            let worst = refused.changes.filter { $0.work.effect.harm > harm }.max { $0.work.rank < $1.work.rank }
            let later = worst.map { ", \($0.isCertain ? "then" : "and may") \($0.work.text)" } ?? ""
            return "it \(next.isCertain ? "goes" : "may go") on to \(next.work.text)\(later)"
        }
        guard case .finishes = refused.ending, !refused.mayAsk else {
            return "it may ask another question"
        }
        if case let stopped = self.machine.knowledge.ledger.stops.filter(\.isInForce).map(\.node), !stopped.isEmpty {
            return "the run leaves \(Set(stopped).sorted().abbreviatedList) out of service"
        }
        return "nothing \(self.machine.knowledge.hasChanged ? "more " : "")is changed"
    }
}

extension String {
    fileprivate var wordCount: Int {
        self.split(whereSeparator: \.isWhitespace).count
    }
}

extension RunMachine {
    /// Whether the run has sent a change.
    package var hasChanged: Bool {
        self.knowledge.hasChanged
    }

    /// Whether a gate is an approval whose forecast can be made and journaled now.
    package func canForecast(_ gate: Gate) -> Bool {
        gate.kind == .approval && !self.knowledge.isPaused && self.runningSteps.contains(gate.step)
    }
}
