// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import Logging
import Monitoring
import RunPlan
import RunVocabulary
import RunbookReadiness
import SelfhealConfiguration
import SelfhealEngine

/// Repeats the check of the runbooks' needs that `doctor` makes.
extension Daemon {
    /// After a start, repairs come first, and hosts may still be booting.
    private static let firstReadinessDelay = Milliseconds.minutes(10)
    private static let readinessInterval = Milliseconds.minutes(24 * 60)
    /// The interval while a warning is open, so that it closes soon after the fix.
    private static let failedReadinessInterval = Milliseconds.minutes(60)
    private static let readinessTimeLimit = Milliseconds.minutes(10)

    func watchReadiness() async {
        let clock = self.dependencies.readinessClock ?? self.engine.clock
        var pause = Self.firstReadinessDelay
        var last: ReadinessReport?
        while await clock.sleep(for: pause) {
            var report = await self.checkReadiness(on: clock)
            guard !Task.isCancelled else {
                return
            }
            last.map { report.keepFailures(of: $0) }
            if let warning = report.warning {
                self.raise(DaemonProblem.readiness, .warning, warning)
                (last, pause) = (report, Self.failedReadinessInterval)
            } else {
                // An earlier daemon's warning may be about a need that could not be tried.
                if last != nil || !report.isIncomplete {
                    self.clear(DaemonProblem.readiness, "The check of the runbooks' needs no longer fails.")
                    last = report
                }
                pause = Self.readinessInterval
            }
            if case let facts = report.facts, !facts.runbooks.isEmpty {
                self.log(.info, "readiness", "runbooks \(facts.summary)")
            }
        }
    }

    private func checkReadiness(on clock: any WallClock) async -> ReadinessReport {
        let configuration = self.engine.configuration
        var needs = RunbookNeeds()
        for runbook in self.mainMonitor.current.all {
            needs.add(runbook.plan, in: configuration.selecting(home: runbook.scope.home) ?? configuration)
            await Task.yield()
        }
        var check = ReadinessCheck(inventory: configuration.spanningInventory, probes: self.engine.probes, clock: clock)
        let holds = (try? await self.engine.holds.current()) ?? []
        check.held = Set(holds.filter { $0.isActive(at: self.now) }.flatMap(\.nodes))
        return await check.report(on: needs, within: Self.readinessTimeLimit)
    }
}
