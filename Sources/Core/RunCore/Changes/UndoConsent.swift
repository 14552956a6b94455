// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The operator's answers to a rollback that would send undos outside the stop or drain in which their steps ran.
struct UndoConsent: Hashable, Sendable {
    fileprivate static let answerTime = Milliseconds.minutes(30)

    /// The precautions that the open question names, and those that the operator has waived.
    fileprivate var asked: [NodeName?: Set<Precaution>] = [:]
    fileprivate var waived: [NodeName?: Set<Precaution>] = [:]
    fileprivate var isUnanswered = false

    mutating func close(with answer: Continuation.Kind?) {
        if answer == .resume {
            self.waived.merge(self.asked) { $0.union($1) }
        } else if !self.asked.isEmpty {
            self.isUnanswered = true
        }
        self.asked = [:]
    }
}

extension RunContext {
    /// Returns the stops and drains that the run certainly has in force on a node.
    func precautions(on node: NodeName?) -> [Precaution] {
        guard let node, self.stopped.holds(node) else {
            return []
        }
        let stops = self.stopped[node].filter { $0.isInForce && $0.state != .uncertain }
        let drains = self.stopped.drained.filter { $0.node == node && $0.isCertain }
        let all =
            stops.map { Precaution(kind: .stop, step: $0.step, service: $0.service) }
            + drains.map { Precaution(kind: .drain, step: $0.step) }
        return all.filter { self.changes?.value[node].doubtful.contains($0.kind) != true }
    }

    /// Returns the precautions that were in force around a step, and no longer are.
    func lapsedPrecautions(of step: StepKey, on node: NodeName?) -> [Precaution] {
        let present = self.precautions(on: node)
        return (self.changes?.value[node].entries ?? []).filter { $0.key.isPart(of: step) }.flatMap(\.precautions)
            .filter { needed in !needed.step.isPart(of: step) && !present.contains { $0.covers(needed) } }
    }

    func isUndoingInsideStop(on node: NodeName) -> Bool {
        guard let log = self.changes?.value, let undone = log.undoing else {
            return false
        }
        return log[node].entries.contains { $0.key.isPart(of: undone) && $0.precautions.contains { $0.kind == .stop } }
    }

    /// Decides whether a command may be sent if it is part of an undo.
    mutating func clearance(toUndoOn target: NodeName?, by step: StepMachine) -> Clearance {
        guard let undone = self.changes?.value.undoing, let consent = self.changes?.value.consent,
            self.binding.follows(.asksBeforeUnprotectedUndo), step.planned.isMutating,
            !step.planned.state.isSafeInService, let node = self.owners(of: step, on: target)[0]
        else {
            return .clear
        }
        let lapsed = self.lapsedPrecautions(of: undone, on: node).filter {
            consent.waived[node]?.contains($0) != true && ($0.kind != .stop || step.planned.acting?.effect != .stops)
        }
        guard !lapsed.isEmpty else {
            return .clear
        }
        let kinds = Set(lapsed.map(\.kind.rawValue)).sorted().joined(separator: " and ")
        let problem = "\(self.name(of: undone)) ran inside a \(kinds), and \(node) may be in service again"
        // A proof and a dry run have no operator.
        guard !consent.isUnanswered, self.obligations != nil, self.binding.retry?.isUnattended != true else {
            return .refuse(problem)
        }
        let asked = self.lapsedPrecautions(like: lapsed)
        self.changes?.value.consent.asked = asked
        var question = Pause(
            .question,
            reason: "\(problem). Undo the changes on \(asked.keys.compactMap(\.self).sorted().abbreviatedList) "
                + "without the \(kinds)? Without an answer within \(UndoConsent.answerTime), the run escalates"
        )
        question.expiresAt = self.now + UndoConsent.answerTime
        return .ask(question)
    }

    /// Returns the lapsed precautions of the same steps on all nodes, so that one question covers them.
    private func lapsedPrecautions(like lapsed: [Precaution]) -> [NodeName?: Set<Precaution>] {
        let steps = Set(lapsed.map(\.step.stepName))
        var found: [NodeName?: Set<Precaution>] = [:]
        for (node, changes) in self.changes?.value.nodes ?? [:] {
            let current = changes.entries.filter { self.changes?.value.undoing.map($0.key.isPart) == true }
            let left = changes.entries.filter { $0.state == .done && $0.kind != .transient }
            let same = (current + left).flatMap { self.lapsedPrecautions(of: $0.key, on: node) }
                .filter { steps.contains($0.step.stepName) }
            found[node] = same.isEmpty ? nil : Set(same)
        }
        return found
    }
}

// MARK: - Verifier support

extension ChangeLog {
    /// Adds the parts that decide whether an undo is sent.
    func mix(into fingerprint: inout StateFingerprint) {
        for node in self.nodes.keys.compactMap(\.self).sorted() {
            for entry in self[node].entries where entry.state == .done && !entry.precautions.isEmpty {
                fingerprint.mix(node.text)
                fingerprint.mix(entry.key.text)
                for precaution in entry.precautions {
                    fingerprint.mix(precaution.step.text)
                    fingerprint.mix(self[node].doubtful.contains(precaution.kind))
                }
            }
        }
    }
}
