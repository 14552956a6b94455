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
        if self.binding.followsFourthRules, self.reloads(region), entry.doubts.isEmpty {
            for (node, own) in self.changes(of: key) where own.state == .done || step.state.reloads {
                let found = self.restores(before: key, on: node, isRestart: step.acting?.effect != .changes)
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

    /// Returns a step's last change on each of its nodes.
    private func changes(of key: StepKey) -> [(node: NodeName?, entry: NodeChanges.Entry)] {
        (self.changes?.value.nodes ?? [:])
            .compactMap { node, changes in changes.entries.last { $0.key.isPart(of: key) }.map { (node, $0) } }
            .sorted { $0.node?.text ?? "" < $1.node?.text ?? "" }
    }

    /// Returns the indices of the undos that must run before a reload on a node.
    ///
    /// They are those of its files in the same iteration, and of its other changes inside a drain. Outside a drain,
    /// such a change may itself be an undeclared drain, whose undo must follow a restart. A plain reload also waits
    /// for the changes between a file and itself, such as the link that enables the file.
    private func restores(before reload: StepKey, on node: NodeName?, isRestart: Bool) -> [Int] {
        let (entries, iteration) = (self.changes?.value[node].entries ?? [], reload.iteration ?? "")
        var (found, between): ([Int], [Int]) = ([], [])
        for (index, undo) in self.undoable.enumerated().reversed() where undo.key.text.hasPrefix(iteration) {
            let own = entries.filter { $0.key.isPart(of: undo.key) }
            guard !own.isEmpty, !self.reloads(undo.region) else {
                continue
            }
            let state = self.plan[undo.region].states[0]
            // An undo never moves out of its stop or drain, or past one that has a graver effect.
            guard state.action.effect == .changes || state.isSafeInService || state.action.acting == nil,
                state.drains == nil, self.lapsedPrecautions(of: undo.key, on: node).isEmpty
            else {
                break
            }
            if own.allSatisfy({ $0.kind == .file || $0.kind == .content && !$0.precautions.isEmpty }) {
                (found, between) = (found + between + [index], [])
            } else if !isRestart, own.allSatisfy({ $0.kind == .content }) {
                between.append(index)
            }
        }
        return found
    }
}
