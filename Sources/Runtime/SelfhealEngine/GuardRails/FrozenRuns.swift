// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunVocabulary

/// Describes the runs that a freeze affects; a run that cannot be read is left out, because a freeze must never fail.
extension Store {
    /// The number of runs that are read and named.
    private static var describedRunLimit: Int { 50 }

    /// Describes the unfinished runs that can change something in these clusters, or in any for `nil`.
    func describeRuns(meeting homes: [String?]?) async -> [String] {
        await self.describeRuns(.unfinished) { machine in
            let binding = machine.binding
            return binding.plan.states.contains { $0.state.action.acting?.effect.isMutating ?? false }
                && homes.map { $0.contains(where: RunClusters(of: binding).homes.contains) } ?? true
        }
    }

    /// Describes the runs that a freeze has paused and that none of these freezes holds.
    func describeRuns(releasedUnder freezes: Freezes) async -> [String] {
        await self.describeRuns(.inState(RunState.paused.rawValue)) { machine in
            machine.pause?.isOnlyFrozen == true && freezes.freeze(of: RunClusters(of: machine.binding).homes) == nil
        }
    }

    private func describeRuns(_ filter: RunFilter, where isMeant: (RunMachine) -> Bool) async -> [String] {
        let runs = (try? await self.runs(filter)) ?? []
        var lines: [String] = []
        for run in runs.prefix(Self.describedRunLimit) {
            guard let machine = try? await StoredRun(id: RunID(run.id), store: self).machine(), isMeant(machine) else {
                continue
            }
            let step = machine.runningSteps.last.map { " at \(machine.name(ofPlace: $0.text))" } ?? ""
            let nodes = machine.leftovers.stopped.map(\.node)
            lines.append(
                "\(run.id) (\(run.runbook))\(step)\(nodes.isEmpty ? "" : "; out of service: \(nodes.abbreviatedList)")"
            )
        }
        let more = runs.count - Self.describedRunLimit
        return lines + (more > 0 ? ["and up to \(more) more; see 'selfheal runs'"] : [])
    }
}
