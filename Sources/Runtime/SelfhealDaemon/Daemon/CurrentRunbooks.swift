// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import Synchronization

/// The runbooks that triggers may currently start, which change when the configuration is reloaded.
final class CurrentRunbooks: Sendable {
    private struct State {
        var watched: [WatchedRunbook]
        var sources: [String: String]

        init(_ runbooks: [Daemon.Runbook], _ inventory: Inventory, _ settings: MonitorSettings) {
            self.watched = runbooks.map { runbook in
                var watched = WatchedRunbook(
                    plan: runbook.plan,
                    parameters: runbook.parameters,
                    inventory: inventory,
                    settings: settings
                )
                watched.objection = runbook.objection
                return watched
            }
            self.sources = Dictionary(runbooks.map { ($0.plan.runbook, $0.source) }) { first, _ in first }
        }
    }

    private let state: Mutex<State>

    init(_ runbooks: [Daemon.Runbook], _ inventory: Inventory, _ settings: MonitorSettings) {
        self.state = Mutex(State(runbooks, inventory, settings))
    }

    func change(_ runbooks: [Daemon.Runbook], _ inventory: Inventory, _ settings: MonitorSettings) {
        let state = State(runbooks, inventory, settings)
        self.state.withLock { $0 = state }
    }

    var watched: [WatchedRunbook] {
        self.state.withLock { $0.watched }
    }

    /// The runbook's source text.
    func source(of name: String) -> String {
        self.state.withLock { $0.sources[name] ?? "" }
    }
}
