// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary
import WatchSettings

/// Describes the current state, for operators and for the guard rails.
extension MonitorMachine {
    /// Describes a runbook's next and missed cron occurrences, flapping nodes, alert counts and holds, or returns `nil` if
    /// there are none.
    package func outlook(of runbook: String) -> String? {
        let parts = self.outlookParts(of: runbook)
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    func outlookParts(of runbook: String) -> [String] {
        let scope = self.runbooks.first { $0.name == runbook }?.scope ?? []
        let flaps = self.flaps.flapping.intersection(scope).sorted { $0.text < $1.text }.prefix(Self.namesShown)
            .compactMap { self.flaps.text($0, self.settings) }
        let nodes = self.runbooks.first { $0.name == runbook }?.nodeStates(at: self.now) ?? []
        return [self.timetable.outlook(of: runbook, at: self.now)].compactMap { $0 } + flaps
            + self.alertCounts(of: runbook) + nodes + self.holdTexts(for: runbook)

    }

    /// The maximum number of flapping nodes to name.
    private static let namesShown = 5

    package var flappingNodes: Set<NodeName> {
        self.flaps.flapping
    }

    var maintenance: Maintenance {
        Maintenance(windows: self.settings.maintenance, zones: self.zones, offset: self.clockOffset)
    }

    var reachability: (unseen: Int, all: Int) {
        GuardRails.reachability(self.health, of: self.schedule.nodes.count, held: self.held)
    }

    var guardRails: GuardRails {
        GuardRails(
            settings: self.settings,
            freeze: self.freeze,
            load: self.load,
            runs: self.runs,
            starting: self.starting.map { start, beginning in
                GuardRails.Coming(
                    runbook: start.runbook,
                    locks: beginning.isAsked ? [] : beginning.locks,
                    isScheduled: beginning.isScheduled
                )
            },
            health: self.health,
            services: self.services,
            maintenance: self.maintenance,
            watched: self.schedule.nodes.count,
            inventory: self.inventory,
            lockConflicts: self.lockConflicts,
            held: self.held
        )
    }
}
