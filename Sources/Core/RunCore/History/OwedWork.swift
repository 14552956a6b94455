// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The undos and cleanups that a run may still owe, judged by its stored commands and results.
struct OwedWork {
    /// The steps whose undo has not been seen to succeed, in the order of their first change.
    let undos: [StepKey]
    let cleanups: [StepKey]

    init(by journal: RunJournal, _ directory: StepDirectory) {
        let plan = journal.binding.plan
        // The targets on which each undo or cleanup is still due, by its own key.
        var (due, order) = ([StepKey: Set<NodeName?>](), [StepKey]())
        for command in journal.commands where command.mayHaveRun {
            let (key, target) = (command.action.step, command.action.target)
            guard let entry = directory[key] else {
                continue
            }
            if let count = entry.reversalParts {
                // A reversal that runs elsewhere, as on a load balancer, covers all targets of its step.
                if command.hasSucceeded, count == key.parts.count, due[key.firstAttempt]?.remove(target) == nil {
                    due[key.firstAttempt] = nil
                }
            } else if command.action.effectClass.isMutating {
                for (count, id) in entry.around + [(key.parts.count, entry.id)] {
                    let step = StepKey(key.parts.prefix(count)).withoutTurn.firstAttempt
                    for (prefix, region) in [
                        (StepKey.undoPrefix, plan[id].undo), (StepKey.cleanupPrefix, plan[id].cleanup),
                    ]
                    where region != nil {
                        let reversal = StepKey(prefix + step.text)
                        order += due[reversal] == nil ? [reversal] : []
                        due[reversal, default: []].insert(target)
                    }
                }
            }
        }
        for case .note(.left(let step, .succeeded, _)) in journal.entries.flatMap(\.effects) {
            due[step.firstAttempt] = nil
        }
        let owed = order.filter { due.removeValue(forKey: $0)?.isEmpty == false }
        self.undos = owed.filter(\.isUndo).map(\.reversedStep)
        self.cleanups = owed.filter { !$0.isUndo }.map(\.reversedStep)
    }
}
