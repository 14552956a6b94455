// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Orders an undo that reloads a service after the undos of the files that the service must load.
extension RunContext {
    /// Adds the undo of a step that has ended; `entry` is `nil` if no command of the step has succeeded.
    mutating func addUndo(_ entry: UndoEntry?, of step: PlannedStep, as key: StepKey, _ region: RegionID) {
        var entry =
            entry
            ?? UndoEntry(key: key, region: region, scopes: self.scopes, targets: [], doubts: [], hasHappened: false)
        var restores: Set<Int> = []
        if entry.doubts.isEmpty, self.reloads(region) || self.reapplies(step.state) {
            for (node, own) in self.changes(of: key) where own.state == .done || step.state.reloads {
                let found = self.restores(before: step, as: key, on: node)
                restores.formUnion(found)
                // A reload that has failed or was interrupted may have loaded the files, or have failed on them.
                if !found.isEmpty, own.state != .done {
                    entry.settle(on: node, happened: true)
                }
            }
        }
        guard entry.hasHappened || !entry.doubts.isEmpty else {
            return
        }
        let moved = restores.sorted(by: >).map { self.undoable.remove(at: $0) }
        for entry in [entry] + moved.reversed() {
            self.addUndo(entry)
        }
    }

    /// Whether an undo reloads, and writes no file by itself.
    private func reloads(_ region: RegionID) -> Bool {
        let (plan, states) = (self.plan, self.plan[region].states)
        return states.contains { plan.holds(in: $0, \.reloads) }
            && !states.contains { plan.holds(in: $0) { $0.action.file != nil } }
    }

    /// Whether a step is its own undo, like `sysctl -p`, which has an effect only after the files are restored.
    private func reapplies(_ state: PlanState) -> Bool {
        guard let undo = state.undo, !state.isSafeInService, let texts = state.commandTexts else {
            return false
        }
        let other = self.plan[undo].states[0]
        return other.commandTexts == texts && ["undone", state.targetsText].contains(other.targetsText)
    }

    /// Whether a change before a reload may be an undeclared drain, which its cleanup or a later step ends.
    ///
    /// Such a step has the command of the change's undo. A restart harms a node in service, so before one the words of
    /// a drain and any later change are enough.
    private func mayBeDrain(_ change: PlanState, before reload: PlannedStep) -> Bool {
        let plan = self.plan
        guard change.cleanup == nil, let undo = change.undo else {
            return true
        }
        let rest =
            plan[reload.id.region].states.dropFirst(reload.id.index + 1) + (plan.finally.map { plan[$0].states } ?? [])
        let later = rest.filter { plan.changesSomething(in: $0) }
        let undoing = plan[undo].states[0]
        if undoing.literalWords.isEmpty || reload.acting?.effect != .changes && change.hasWordsOfDrain {
            return !later.isEmpty
        }
        return later.contains { state in plan.holds(in: state) { $0.resembles(undoing) } }
    }

    /// Returns a step's last change on each of its nodes.
    private func changes(of key: StepKey) -> [(node: NodeName?, entry: NodeRecord.Work.Entry)] {
        self.ledger.work.compactMap { node, work in work.entries.last { $0.isPart(of: key) }.map { (node, $0) } }
            .sorted { $0.node?.text ?? "" < $1.node?.text ?? "" }
    }

    /// Returns the indices of the undos that must run before a reload on a node.
    ///
    /// They are those of its files in the same iteration, and of its other changes, except one that may be an
    /// undeclared drain. A plain reload waits for all changes between a file and itself.
    private func restores(before step: PlannedStep, as reload: StepKey, on node: NodeName?) -> [Int] {
        let (isRestart, states) = (step.acting?.effect != .changes, self.plan[step.id.region].states)
        var isNextReload = step.state.reloads
        let (entries, iteration) = (self.ledger[workOn: node].entries, reload.iteration?.text ?? "")
        var (found, between): ([Int], [Int]) = ([], [])
        for (index, undo) in self.undoable.enumerated().reversed() where undo.key.isIn(iteration) {
            let own = entries.filter { $0.key.isPart(of: undo.key) }
            guard !own.isEmpty, !self.reloads(undo.region) else {
                isNextReload = isNextReload && own.isEmpty
                continue
            }
            let state = self.plan[undo.region].states[0]
            // An undo never moves out of its stop or drain, or past one that has a graver effect.
            guard state.action.effect == .changes || state.isSafeInService || state.action.acting == nil,
                state.drains == nil, self.lapsedAbsences(around: undo.key, on: node).isEmpty
            else {
                break
            }
            let isNoDrain = states.contains {
                $0.undo == undo.region && (isNextReload && !self.mayBeDrain($0, before: step) || self.reapplies($0))
            }
            if own.allSatisfy({ $0.kind == .file || $0.kind == .content && (isNoDrain || !$0.absences.isEmpty) }) {
                found += (own.contains { $0.kind == .file } ? between : []) + [index]
            } else if !isRestart, own.allSatisfy({ $0.kind == .content }) {
                between.append(index)
            }
        }
        return found
    }
}

extension PlanState {
    private static let drainWords = ["drain", "disable", "maint", "cordon", "deregister", "depool"]

    /// The words of its command without the expressions, because a step and an undo name their node differently.
    fileprivate var literalWords: [Substring] {
        guard case .run(let action) = self.action, action.file == nil else {
            return []
        }
        let text: String =
            switch action.command {
            case .command(let words): words.map(\.text).joined(separator: " ")
            case .script(let text, _): text
            case .service(let name, let verb): "\(name) \(verb.rawValue)"
            }
        let parts: [Substring] = text.split(separator: "${{")
        let literals = parts.map { part in part.firstRange(of: "}}").map { part[$0.upperBound...] } ?? part }
        return literals.flatMap { $0.split(whereSeparator: \.isWhitespace) }
    }

    fileprivate var hasWordsOfDrain: Bool {
        let text = "\(self.step) \(self.literalWords.joined(separator: " "))".lowercased()
        return Self.drainWords.contains { text.firstRange(of: $0) != nil }
    }

    /// Whether the commands are the same, apart from expressions and further arguments of one of them.
    fileprivate func resembles(_ other: PlanState) -> Bool {
        let (own, others) = (Set(self.literalWords), Set(other.literalWords))
        return !own.isEmpty && (own.isSubset(of: others) || others.isSubset(of: own))
    }

    var targetsText: String? {
        if case .run(let action) = self.action { action.targets?.nodes.text } else { nil }
    }

    /// The source text of a plain change, without its position in the file.
    fileprivate var commandTexts: [String?]? {
        guard case .run(let action) = self.action, action.file == nil, action.effect == .changes,
            action.scriptFile == nil
        else {
            return nil
        }
        let variables = (action.environment ?? []).map { "\($0.name)=\($0.value.text)" }
        let setting: [String?] = [action.directory?.text, action.input?.text] + variables
        switch action.command {
        case .command(let words): return setting + words.map { $0.text }
        case .script(let text, let variables): return setting + [text] + variables.map { "\($0.name)=\($0.value.text)" }
        case .service: return nil
        }
    }
}
