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

    /// Creates a forecast; `approved` is `nil` if the dry run did not end in time.
    package init(at gate: Gate, of machine: RunMachine, approved: GateDryRun?) {
        (self.gate, self.machine) = (gate, machine)
        self.approved = approved?.ending == nil ? nil : approved
    }

    /// The expected changes and the worst other one, and on a second line the result of a denial and of no answer.
    package var text: String {
        let (deadline, changes) = (self.deadline, self.approved?.changes ?? [])
        let room = Self.wordLimit - min(self.gate.question.wordCount, Self.messageLimit) - deadline.wordCount
        var shown = changes.contains(where: \.isCertain) ? changes.filter(\.isCertain) : changes
        let permitted = self.permitted
        while true {
            let sentences = [
                self.expectation(shown, omitting: changes.count - shown.count),
                self.worst(of: permitted, besides: shown),
            ]
            let action = sentences.compactMap { $0 }.joined(separator: " ")
            // Of equal steps the earlier ones are left out, because they usually prepare the last.
            guard action.wordCount > room, shown.count > 1,
                let least = shown.indices.min(by: { shown[$0].work.effect.harm < shown[$1].work.effect.harm }
                )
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
        }
        let lead = "If you approve, \(self.machine.binding.retry == nil ? "Selfheal" : "this retry")"
        guard let first = shown.first else {
            guard case .finishes(let isEarly) = ending, !approved.mayAsk else {
                return "\(lead) expects to ask again before any change."
            }
            return "\(lead) expects to \(isEarly ? "stop early, without a change" : "change nothing")."
        }
        let verbs = Set(shown.map(\.work.verb))
        let stages = ForecastStage.all(
            of: approved.commands.filter { $0.isCertain == first.isCertain && verbs.contains($0.work.verb) }.map(\.work)
        )
        // A loop that alternates between hosts has too many stages to list.
        let work =
            stages.count > shown.count + 1
            ? "repeat these steps in turn: \(shown.map(\.work.text).joined(separator: "; "))"
            : stages.map(\.text).joined(separator: ", then ")
        let bound = first.isCertain && !approved.changes.allSatisfy(\.isCertain) ? "up to " : ""
        let more = omitted == 0 ? "" : " (and \(bound)\(omitted.counted("other step")))"
        let next = if case .asks = ending { ", then ask again" } else { "" }
        return "\(lead) \(first.isCertain ? "expects to" : "may") \(work)\(more)\(next)."
    }

    /// The changes that can follow without another approval.
    private var permitted: [ForecastWork] {
        let (context, changes) = (self.machine.knowledge, self.approved?.changes ?? [])
        // A retry asks before it repeats finished work.
        let finished = Set((context.progress?.commands ?? []).filter(\.state.isCompleted).compactMap(\.target))
            .subtracting(changes.flatMap(\.work.nodes))
        return changes.map(\.work)
            + self.gate.touches.flatMap { touch -> [ForecastWork] in
                let nodes = touch.nodes?.filter { self.approved == nil || !finished.contains($0) }
                return (nodes == [] ? [] : context.plan.changes(withoutApprovalIn: touch.state)).map { id in
                    let action = context.plan[id].action
                    let effect = touch.effect ?? action.acting?.effect ?? .changes
                    var work = ForecastWork(effect, on: nodes ?? [], at: id, in: context.plan)
                    if case .run(let command) = action, command.targets != nil, nodes == nil {
                        work.unknownNodes = "any node"
                    }
                    return work
                }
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
        guard var worst = others.max(by: { $0.effect.harm < $1.effect.harm }) else {
            return nil
        }
        for other in others where other.verb == worst.verb {
            worst.add(other)
        }
        worst.nodes = worst.unknownNodes == nil ? worst.nodes : []
        return "\(shown.isEmpty ? "An approval lets it" : "It may also") \(worst.text)."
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
            return "it \(next.isCertain ? "goes" : "may go") on to \(next.work.text)"
        }
        guard case .finishes = refused.ending, !refused.mayAsk else {
            return "it may ask another question"
        }
        if case let stopped = self.machine.knowledge.stopped.all.filter(\.isInForce).map(\.node), !stopped.isEmpty {
            return "the run leaves \(Set(stopped).sorted().abbreviatedList) out of service"
        }
        return "nothing \(self.machine.knowledge.hasChanged ? "more " : "")is changed"
    }
}

extension Plan {
    /// Returns a step if it is a change, or else the changes inside it that no gate precedes.
    func changes(withoutApprovalIn id: StateID) -> [StateID] {
        guard !self[id].isChange else {
            return [id]
        }
        return self[id].action.regions.filter { !self[$0].states.isEmpty }.flatMap { region in
            self[region].states.reachable(from: 0, by: \.nextWithoutApproval).sorted().flatMap {
                self.changes(withoutApprovalIn: StateID(region: region, index: $0))
            }
        }
    }
}

extension String {
    fileprivate var wordCount: Int {
        self.split(whereSeparator: \.isWhitespace).count
    }
}

extension RunMachine {
    /// Whether a gate is an approval whose forecast can be made and journaled now.
    package func canForecast(_ gate: Gate) -> Bool {
        gate.kind == .approval && self.binding.followsFourthRules && !self.knowledge.isPaused
            && self.runningSteps.contains(gate.step)
    }
}
