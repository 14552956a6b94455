// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The operator's answers to a rollback that would send undos outside the stop or drain in which their steps ran.
struct UndoConsent: Hashable, Sendable {
    static let answerTime = Milliseconds.minutes(30)

    /// The absences that the open question names, and those that the operator has waived.
    fileprivate var asked: Set<Absence> = []
    fileprivate var waived: Set<Absence> = []
    /// Whether a question of the rollback has had no answer, after which it asks no further one.
    var isUnanswered = false

    mutating func close(with answer: Continuation.Kind?) {
        if answer == .resume {
            self.waived.formUnion(self.asked)
        } else if !self.asked.isEmpty {
            self.isUnanswered = true
        }
        self.asked = []
    }
}

extension RunContext {
    /// Returns the stops and drains that the run certainly has in force on a node.
    func certainAbsences(of node: NodeName?) -> [Absence] {
        guard let record = node.map({ self.ledger[$0] }), record.isHeld else {
            return []
        }
        let doubtful = self.ledger[workOn: node].doubtful
        return record.absences.filter { $0.isInForce && $0.state != .uncertain && !doubtful.contains($0.kind) }
    }

    /// Returns the absences that were in force around a step, and no longer are.
    func lapsedAbsences(around step: StepKey, on node: NodeName?) -> [Absence] {
        let present = self.certainAbsences(of: node)
        return self.ledger[workOn: node].entries.filter { $0.isPart(of: step) }.flatMap(\.absences).filter { needed in
            !needed.step.isPart(of: step)
                && !present.contains { $0.kind == needed.kind && $0.concerns(service: needed.service) }
        }
    }

    func isUndoingInsideStop(on node: NodeName) -> Bool {
        self.changes.undoing != nil
            && self.ledger[workOn: node].entries.contains {
                $0.isPart(of: self.changes.undoing) && $0.absences.contains { $0.kind == .stop }
            }
    }

    /// Decides whether a command may be sent if it is part of an undo.
    mutating func clearance(toUndoOn target: NodeName?, by step: StepMachine) -> Clearance {
        guard let undone = self.changes.undoing, step.planned.isMutating,
            !step.planned.state.isSafeInService, let node = self.owners(of: step, on: target)[0]
        else {
            return .clear
        }
        let lapsed = self.lapsedAbsences(around: undone, on: node).filter {
            !self.changes.consent.waived.contains($0) && ($0.kind != .stop || step.planned.acting?.effect != .stops)
        }
        guard !lapsed.isEmpty else {
            return .clear
        }
        let kinds = Set(lapsed.map(\.kind.rawValue)).sorted().joined(separator: " and ")
        let problem = "\(self.name(of: undone)) ran inside a \(kinds), and \(node) may be in service again"
        guard !self.changes.consent.isUnanswered, self.hasOperator else {
            return .refuse(problem)
        }
        let asked = self.lapsedAbsences(like: lapsed)
        self.changes.consent.asked = asked
        var question = Pause(
            .question,
            reason: "\(problem). Undo the changes on \(Set(asked.map(\.node)).sorted().abbreviatedList) "
                + "without the \(kinds)? Without an answer within \(UndoConsent.answerTime), the run escalates"
        )
        question.expiresAt = self.now + UndoConsent.answerTime
        return .ask(question)
    }

    /// Whether the run can ask; a proof, a dry run and `retry --yes` cannot.
    var hasOperator: Bool {
        self.obligations != nil && !(self.binding.retry?.isUnattended ?? false)
    }

    /// Returns the lapsed absences of the same steps on all nodes, so that one question covers them.
    private func lapsedAbsences(like lapsed: [Absence]) -> Set<Absence> {
        let steps = Set(lapsed.map(\.step.stepName))
        let all = self.ledger.work.flatMap { node, work in
            work.entries.filter { $0.isPart(of: self.changes.undoing) || $0.state == .done && $0.kind != .transient }
                .flatMap { self.lapsedAbsences(around: $0.key, on: node) }
        }
        return Set(all.filter { steps.contains($0.step.stepName) })
    }
}
