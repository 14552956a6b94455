// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import RunActions
import RunCore
import RunPlan
package import RunStorage
package import RunVocabulary

extension RunJournal {
    /// Each target's last change.
    var lastChanges: [NodeName: LastChange] {
        let origin = self.binding.holdRules.origin
        return Dictionary(
            self.changes.compactMap { change in
                change.action.changedTarget(in: self.binding.inventory).map {
                    ($0, LastChange(at: change.began ?? change.action.requestedAt, by: origin))
                }
            }
        ) { $1 }
    }
}

extension Plan {
    /// Whether one of its steps, including those that undo or are called, changes a node or sends a changing request.
    fileprivate var canChangeTarget: Bool {
        self.states.contains { _, state in
            if case .run(let command) = state.action, command.targets == nil {
                return false
            }
            return state.action.acting?.effect.isMutating ?? false
        }
    }
}

extension Store {
    /// Each target's last change, from the journals of the runs that were active within the window.
    package func lastChanges(within window: Milliseconds, before now: Instant) async throws -> [NodeName: LastChange] {
        let since = now.milliseconds - window.count
        var changes: [NodeName: LastChange] = [:]
        // The runs of a plan that cannot change a target are skipped unread.
        var harmlessPlans: Set<String> = []
        for summary in try await self.runs(.latest(JournalLimits.runsPerListing))
        where summary.updatedAt >= since && !harmlessPlans.contains(summary.planDigest) {
            let run = RunID(summary.id)
            do {
                let journal = try await self.journal(of: run)
                guard journal.binding.plan.canChangeTarget else {
                    harmlessPlans.insert(summary.planDigest)
                    continue
                }
                changes.merge(journal.lastChanges) { max($0, $1) }
            } catch  where error.indicatesCorruption {
                // One damaged journal must not keep every other run from starting.
            }
        }
        return changes
    }
}
