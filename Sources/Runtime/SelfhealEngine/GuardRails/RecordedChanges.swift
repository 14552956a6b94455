// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import RunActions
import RunCore
import RunPlan
package import RunStorage
package import RunVocabulary

/// An action that may have changed the cluster, and its start time.
typealias BegunChange = (act: Action, at: Instant)

extension RunBinding {
    /// Returns the actions in a journal that may have changed the cluster, in start order.
    func changes(in history: [RunEvent]) -> [BegunChange] {
        guard !history.isEmpty else {
            return []
        }
        var machine = RunMachine(binding: self)
        var decided: [EffectID: Action] = [:]
        var begun: [BegunChange] = []
        var unsent: Set<EffectID> = []
        for event in history {
            switch event {
            case .began(let effect, let moment):
                begun += decided.removeValue(forKey: effect).map { [($0, moment)] } ?? []
            case .ended(let effect, let report, _) where report.wasNeverSent: unsent.insert(effect)
            default: break
            }
            // A journal that contradicts its plan is reported when the run is driven.
            for case .act(let act) in (try? machine.handle(event)) ?? [] where act.effectClass.isMutating {
                decided[act.effect] = act
            }
        }
        return begun.filter { !unsent.contains($0.act.effect) }
    }
}

extension [BegunChange] {
    /// Each target's last change.
    func lastChanges(of binding: RunBinding) -> [NodeName: LastChange] {
        Dictionary(
            self.compactMap { act, moment in
                act.changedTarget(in: binding.inventory).map {
                    ($0, LastChange(at: moment, by: binding.holdRules.origin))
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
        // Replaying is slow, so the runs of a plan that cannot change a target are skipped unread.
        var harmlessPlans: Set<String> = []
        for summary in try await self.runs(.latest(JournalLimits.runsPerListing))
        where summary.updatedAt >= since && !harmlessPlans.contains(summary.planDigest) {
            let run = RunID(summary.id)
            do {
                let binding = try await self.binding(of: run)
                guard binding.plan.canChangeTarget else {
                    harmlessPlans.insert(summary.planDigest)
                    continue
                }
                let recorded = binding.changes(in: try await self.events(of: run))
                changes.merge(recorded.lastChanges(of: binding)) { max($0, $1) }
            } catch  where error.indicatesCorruption {
                // One damaged journal must not keep every other run from starting.
            }
        }
        return changes
    }
}
