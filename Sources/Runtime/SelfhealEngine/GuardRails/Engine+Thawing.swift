// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunExecutor
import RunPorts
import RunVocabulary

/// Continues the runs that a freeze has paused.
extension Engine {
    /// Continues a run if a freeze has paused it and none applies to its clusters any more.
    func continueIfThawed(_ run: RunID, by person: PersonName) async {
        guard let handle = self.handle(of: run), let machine = await handle.snapshot(),
            machine.pause?.pauses.contains(where: { $0.cause == .freeze }) == true,
            let freezes = try? await self.freezes.current(),
            freezes.freeze(of: RunClusters(of: machine.binding).homes) == nil
        else {
            return
        }
        _ = await handle.submit { .continued(Continuation(.unfreeze, by: person), at: $0) }
    }
}

/// Checks whether a run's freeze has ended whenever the run reports its pause.
///
/// The freeze may have been lifted while no engine was running, or just before the pause was journaled.
struct ThawObserver: RunObserver {
    let base: any RunObserver
    let engine: Engine

    func happened(_ event: RunEvent, in run: RunID) {
        self.base.happened(event, in: run)
    }

    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
        self.base.decided(effect, at: moment, in: run)
        if case .note(.paused(let report)) = effect, report.pauses.contains(where: { $0.cause == .freeze }) {
            Task { await self.engine.continueIfThawed(run, by: Engine.daemonName) }
        }
    }

    func printed(_ output: CommandOutput, in run: RunID) {
        self.base.printed(output, in: run)
    }
}
