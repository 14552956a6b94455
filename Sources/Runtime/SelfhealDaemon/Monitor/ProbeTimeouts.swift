// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunPlan
import RunVocabulary
import Synchronization
import WatchSettings

/// The adaptive probe timeouts, if the configuration allows longer ones for slow nodes.
final class ProbeTimeouts: Sendable {
    private let timeLimit = Mutex(AdaptiveTimeout())

    /// Returns `nil` if adaptive timeouts are disabled.
    func time(
        for name: NodeName,
        by monitor: String,
        in inventory: Inventory,
        _ settings: MonitorSettings
    ) -> Milliseconds? {
        guard let longest = settings.maxTimeout,
            let monitor = inventory[name]?.allMonitors.first(where: { $0.name == monitor })
        else {
            return nil
        }
        let least = monitor.timeout ?? settings.timeout
        // A monitor with a shorter interval gets a shorter timeout.
        let most = min(longest, Milliseconds(settings.interval(of: monitor).count * 4 / 5))
        return self.timeLimit.withLock { $0.time(for: name, by: monitor.name, least: least, most: max(least, most)) }
    }

    func learn(from report: ProbeReport, by monitor: String, after time: Duration, _ settings: MonitorSettings) {
        guard settings.maxTimeout != nil, let node = report.target else {
            return
        }
        self.timeLimit.withLock { timeLimit in
            if report.facts["answered"] == nil {
                timeLimit.missed(node, by: monitor)
            } else {
                timeLimit.heard(node, by: monitor, after: Milliseconds(time))
            }
        }
    }

    func keep(_ inventory: Inventory) {
        self.timeLimit.withLock { $0.keep(Set(inventory.nodes.map(\.name))) }
    }
}
