// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
package import ProblemTracking
package import RunStorage
import RunVocabulary
import SystemIO

extension Store {
    /// Returns the open problems that a monitor has stored, and its log of closed ones.
    package func problemRecords(in scope: MonitorScope) async throws -> (open: [Problem], log: ProblemLog?) {
        (
            try await self.value(for: StateKeys.problems(scope))?.problems ?? [],
            try await self.value(for: StateKeys.closedProblems(scope))
        )
    }
}

/// Keeps the closed problems, for the console's history.
extension Engine {
    package func problemLog(in scope: MonitorScope) async throws -> ProblemLog? {
        try await self.store.value(for: StateKeys.closedProblems(scope))
    }

    /// Stores further problems, and begins the log if there is none; calls for one monitor must not overlap.
    package func addClosedProblems(_ problems: [ClosedProblem], in scope: MonitorScope) async throws {
        let known = try await self.problemLog(in: scope)
        var log = known ?? ProblemLog(since: self.clock.now)
        for problem in problems {
            log.add(problem)
        }
        guard log != known else {
            return
        }
        var setting = try StateKeys.closedProblems(scope).setting(log)
        while setting.value.utf8.count > JournalLimits.valueBytes, !log.problems.isEmpty {
            log.keep(log.problems.count * 3 / 4)
            setting = try StateKeys.closedProblems(scope).setting(log)
        }
        try await self.store.setSetting(setting.key, to: setting.value)
    }
}
