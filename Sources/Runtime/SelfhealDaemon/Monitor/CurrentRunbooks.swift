// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// The runbooks that triggers may currently start, which change when the configuration is reloaded.
final class CurrentRunbooks: Sendable {
    private struct State {
        var watched: [WatchedRunbook]
        var sources: [String: String]
        let loaded: [LoadedRunbook]
        let all: [Daemon.Runbook]

        var homes: [String?]
        var locks: [String: [PlanLock]] = [:]
        var router: AlertRouter?

        init(_ all: [Daemon.Runbook], _ configuration: SelfhealConfiguration, _ scope: MonitorScope) {
            let (inventory, settings) = (configuration.inventory, configuration.watch)
            let runbooks = all.filter { $0.scope == scope && !$0.isManual }
            self.loaded = all.map { runbook in
                var loaded = LoadedRunbook(
                    plan: runbook.plan,
                    source: runbook.source,
                    scope: runbook.isManual ? nil : runbook.scope
                )
                loaded.manualScope = runbook.isForOneCluster ? runbook.scope : nil
                (loaded.clusters, loaded.revision) = (runbook.clusters, runbook.revision)
                loaded.files = runbook.files
                return loaded
            }
            self.all = all
            self.homes = [scope.home]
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
            guard configuration.hasSeveralClusters else {
                return
            }
            self.router = scope == .main ? AlertRouter(configuration.clusters) : nil
            for runbook in runbooks {
                let binding = RunBinding(
                    run: "watched",
                    plan: runbook.plan,
                    parameters: runbook.parameters,
                    inventory: inventory,
                    requestedBy: Engine.daemonName
                )
                // A computed name depends on the run, which then waits for its lock itself.
                var fixed = binding
                fixed.plan.locks.removeAll { $0.template != nil }
                self.locks[runbook.plan.runbook] = fixed.plan.locks.isEmpty ? nil : fixed.clusterLocks
                self.homes += RunClusters(of: binding).homes.filter { !self.homes.contains($0) }
            }
        }
    }

    private let state: Mutex<State>
    /// The failover's parameters as the coordinator last decided them, which outlast a reload.
    let direction = Mutex<[String: Fact]>([:])

    init(_ runbooks: [Daemon.Runbook], _ configuration: SelfhealConfiguration, _ scope: MonitorScope) {
        self.state = Mutex(State(runbooks, configuration, scope))
    }

    func change(_ runbooks: [Daemon.Runbook], _ configuration: SelfhealConfiguration, _ scope: MonitorScope) {
        var runbooks = runbooks
        let direction = self.direction.withLock { $0 }
        for index in runbooks.indices where FailoverPair(of: runbooks[index].plan)?.names(direction) == true {
            runbooks[index].parameters.merge(direction) { $1 }
        }
        let state = State(runbooks, configuration, scope)
        self.state.withLock { $0 = state }
    }

    /// The homes of the clusters that the runbooks select from with their default parameters.
    var homes: [String?] {
        self.state.withLock { $0.homes }
    }

    /// The stored locks of each runbook; empty if there is only one cluster.
    var locks: [String: [PlanLock]] {
        self.state.withLock { $0.locks }
    }

    /// The router of alerts, which only the default cluster's monitor has, and only if there are several clusters.
    var router: AlertRouter? {
        self.state.withLock { $0.router }
    }

    /// The runbooks of all monitors, and those that only operators start.
    var loaded: [LoadedRunbook] {
        self.state.withLock { $0.loaded }
    }

    /// The runbooks as they were last given.
    var all: [Daemon.Runbook] {
        self.state.withLock { $0.all }
    }

    var watched: [WatchedRunbook] {
        self.state.withLock { $0.watched }
    }

    /// The runbook's source text.
    func source(of name: String) -> String {
        self.state.withLock { $0.sources[name] ?? "" }
    }
}
