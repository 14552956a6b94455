// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary
import WatchSettings

/// Describes the current state, for operators and for the guard rails.
extension MonitorMachine {
    /// Describes a runbook's next and missed cron occurrences, flapping nodes, alert counts and holds, or returns `nil` if
    /// there are none.
    package func outlook(of runbook: String, namesNextTime: Bool = true) -> String? {
        let parts = self.outlookParts(of: runbook, namesNextTime: namesNextTime)
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    func outlookParts(of runbook: String, namesNextTime: Bool = true) -> [String] {
        let scope = self.runbooks.first { $0.name == runbook }?.scope ?? []
        let flaps = self.nodes.all(.flapping).intersection(scope).sorted { $0.text < $1.text }.prefix(Self.namesShown)
            .map(self.nodes.flappingText)
        let nodes = self.runbooks.first { $0.name == runbook }?.nodeStates(at: self.now) ?? []
        return [self.timetable.outlook(of: runbook, at: self.now, namesNext: namesNextTime)].compactMap { $0 } + flaps
            + self.alertCounts(of: runbook) + nodes + self.holdTexts(for: runbook)
    }

    /// The maximum number of flapping nodes to name.
    private static let namesShown = 5

    package var flappingNodes: Set<NodeName> {
        self.nodes.all(.flapping)
    }

    var maintenance: Maintenance {
        Maintenance(windows: self.settings.maintenance, zones: self.zones, offset: self.clockOffset)
    }

    /// Gathers what the rules need to know about a start.
    func start(of runbook: WatchedRunbook, _ cause: TriggeredStart.Cause) -> TriggeredStart {
        TriggeredStart(
            runbook: runbook,
            cause: cause,
            now: self.now,
            settings: self.settings,
            inventory: self.inventory,
            nodes: self.nodes,
            maintenance: self.maintenance,
            freeze: self.freeze,
            holds: self.effectiveHolds,
            load: self.load,
            runs: self.runs,
            coming: self.starting.map { start, beginning in
                TriggeredStart.Coming(
                    runbook: start.runbook,
                    locks: beginning.isAsked ? [] : beginning.locks,
                    origin: beginning.isJob ? .job : .repair,
                    isWebhook: beginning.alert?.alert.kind == .webhook,
                    question: beginning.question
                )
            },
            lockConflict: self.lockConflicts[runbook.name],
            lastChanges: self.lastChanges,
            drains: self.planning.drains,
            // A passive machine sends no probes, so it must not wait for them.
            awaitedNodes: self.isPassive ? [] : self.schedule.awaitedNodes,
            outdatedChecks: self.schedule.outdatedChecks
        )
    }

    /// Returns `nil` if the runbook of the run is no longer watched.
    func start(of run: KnownRun) -> TriggeredStart? {
        self.runbooks.first { $0.name == run.runbook }.map {
            self.start(of: $0, TriggeredStart.Cause(run.origin, given: run.parameters))
        }
    }
}
