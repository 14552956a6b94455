// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CronCalendar
package import RunPlan
package import RunVocabulary
package import WatchSettings

/// The facts about a run that is about to begin; a caller gives those that it has.
package struct RunStart {
    let origin: Rules.Origin
    /// The reason that an earlier run of its runbook has a command in doubt.
    var doubt: String?
    /// The holds that may be in its way.
    var holds: (all: [Hold], rules: HoldRules, now: Instant)?
    /// The unfinished runs of its runbook, and whether a trigger is starting another.
    var others: (runbook: String, runs: [KnownRun], isStarting: Bool)?
    /// The number of manual runs beside which it would wait for its approval.
    var otherRequests = 0

    init(_ origin: Rules.Origin) {
        self.origin = origin
    }

    package init(_ rules: HoldRules, under holds: [Hold] = [], doubt: String? = nil, at moment: Instant) {
        (self.origin, self.doubt, self.holds) = (rules.origin, doubt, (holds, rules, moment))
    }

    package var obstacle: Rules.Obstacle? {
        Rules.obstacle(among: Rules.entries(at: .start, for: Rules.Applicant(origin: self.origin))) {
            $0.rule.answer(to: self)
        }
    }
}

extension Rules {
    /// Returns what a schedule would meet now, by the rules that need neither the monitors nor earlier runs.
    package static func forecast(
        ofSchedule binding: RunBinding,
        _ settings: MonitorSettings,
        zones: [String: ZoneRules],
        freeze: Freeze?,
        holds: [Hold],
        at moment: Instant
    ) -> Obstacle? {
        var plan = binding.plan
        plan.autonomy = settings.chosenAutonomy(of: plan.runbook, in: binding.inventory.clusterName) ?? plan.autonomy
        return TriggeredStart(
            runbook: WatchedRunbook(
                plan: plan,
                parameters: binding.parameters,
                inventory: binding.inventory,
                settings: settings
            ),
            cause: TriggeredStart.Cause(.job, given: [:]),
            now: moment,
            settings: settings,
            inventory: binding.inventory,
            nodes: NodeStates(binding.inventory, settings),
            maintenance: Maintenance(windows: settings.maintenance, zones: zones),
            freeze: freeze,
            holds: holds
        ).obstacle { !($0 is Load) }
    }
}
