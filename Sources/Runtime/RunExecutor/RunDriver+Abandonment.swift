// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
import RunPlan
import RunPorts
package import RunVocabulary

extension RunDriver {
    /// Ends a run that today's rules cannot continue, once the receipts of its running commands have their results.
    ///
    /// Nothing is sent. The results and the ending share one flush, so after a crash all of this is repeated.
    package func abandon(_ journal: RunJournal, because difference: RunDifference) async throws -> RunOutcome {
        self.handle.close()
        var abandonment = Abandonment(of: journal, because: difference)
        let (dependencies, binding) = (self.dependencies, journal.binding)
        let reports = await withTaskGroup(of: (EffectID, CommandReport).self) { inquiries in
            for act in abandonment.inquiries {
                inquiries.addTask {
                    (act.effect, await dependencies.inquire(act, in: binding.inventory).maskingCause(of: act))
                }
            }
            return await inquiries.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        try Task.checkCancellation()
        let now = dependencies.clock.now
        let entries = abandonment.entries(with: reports, at: now)
        let state: RunState = entries.last?.position?.doubts.isEmpty == false ? .endedInDoubt : .ended
        try await dependencies.log.append(
            entries,
            to: binding.run,
            from: Int64(journal.entries.count) + 1,
            update: RunStatus(state: state, outcome: .escalated, at: now)
        )
        for entry in entries {
            self.announce(entry)
        }
        return .escalated
    }
}
