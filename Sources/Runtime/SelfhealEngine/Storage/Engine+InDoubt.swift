// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunExecutor
import RunPlan
package import RunReports
package import RunStorage
package import RunVocabulary

extension Engine {
    /// Returns a runbook's runs in one cluster that left something in doubt, oldest first.
    ///
    /// Their commands may still be running.
    package func leftInDoubt(by runbook: String, inCluster home: String? = nil) async throws -> [LeftInDoubt] {
        var left: [LeftInDoubt] = []
        let runs = try await self.store.runs(.inState(RunState.endedInDoubt.rawValue)).filter { $0.runbook == runbook }
        for summary in try await self.runs(runs, inCluster: home) {
            let run = RunID(summary.id)
            let doubts = try await self.store.journal(of: run).state.position.doubts
            left.append(LeftInDoubt(run: run, runbook: runbook, doubts: doubts))
        }
        return left
    }

    /// Whether a run ended with unresolved doubts.
    ///
    /// A read error surfaces when the next run starts.
    package func hasLeftDoubt(_ run: RunID) async -> Bool {
        let runs = try? await self.store.runs(.inState(RunState.endedInDoubt.rawValue))
        return runs?.contains { $0.id == run.text } ?? false
    }

    /// Returns the doubts that an ended run left, if any.
    package func doubts(leftBy run: RunID) async throws -> LeftInDoubt? {
        // The run's row spares most runs the reading of their journal.
        guard try await self.store.findRun(run.text).state != RunState.ended.rawValue else {
            return nil
        }
        let journal = try await self.store.journal(of: run)
        let doubts = journal.state.outcome == nil ? [] : journal.state.position.doubts
        let runbook = journal.binding.plan.runbook
        return doubts.isEmpty ? nil : LeftInDoubt(run: run, runbook: runbook, doubts: doubts)
    }

    /// Returns the time at which a run started, if it has.
    package func start(of run: RunID) async throws -> Instant? {
        try await self.store.records(of: run.text, from: 1, limit: 1).first.map { Instant(milliseconds: $0.at) }
    }
}

extension Store {
    /// Returns the run that retries a run, if there is one.
    package func retry(ofRun run: String) async throws -> RunID? {
        try await self.value(for: StateKeys.retry(ofRun: run)).map { RunID($0) }
    }
}
