// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunVocabulary

/// The cause of an incident and the last attempt on it, which every page about it repeats.
package struct IncidentHistory {
    let cause: String?
    let lastRun: Work.EndedRun?

    /// Returns the parts of a page, with one command unless `action` has its own.
    func briefing(_ situation: String, action: String, orElse command: String) -> Briefing {
        var errors = [self.cause].compactMap { $0 }.filter { !situation.contains($0.trimmingPrefix("Cause: ")) }
        // The reason that nothing is being done may tell of the same run.
        if var last = self.lastRun, !(action.contains(last.run.text) && last.error.map(action.contains) == true) {
            // The service's log may lack the run's error, and the pager shows only the latest page.
            let core = last.error?.split(separator: ": ").last ?? ""
            last.error = errors.contains { $0.contains(core) } ? nil : last.error
            errors += ["Earlier, \(last.text)", last.request].compactMap { $0 }
        }
        let error = errors.map(\.droppingFullStop).joined(separator: ". ")
        var parts = Briefing(situation, error: error, action: action)
        if !parts.text.contains("selfheal ") {
            parts.command =
                self.lastRun.flatMap { $0.hasFailed ? $0.run.showCommand : nil } ?? "For details: \(command)"
        }
        return parts
    }
}

extension ProblemMachine {
    package func history(of problem: Problem, cause: String?) -> IncidentHistory {
        let runs = self.open.values.filter { $0.incident == problem.incident }.flatMap(\.endedRuns)
        return IncidentHistory(cause: cause, lastRun: runs.max { ($0.at, $0.run) < ($1.at, $1.run) })
    }
}
