// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Monitoring
import ProblemTracking
import RunCore
package import RunPlan
import RunVocabulary
import SelfhealEngine
import Synchronization

/// The daemon's metrics, in the Prometheus text format.
///
/// The number of series depends only on the nodes, runbooks and effect classes. No client input creates a series.
package final class DaemonMetrics: Sendable {
    /// The histogram bounds in seconds.
    ///
    /// A probe that exceeds the last one has timed out.
    static let bounds = [0.001, 0.005, 0.025, 0.1, 0.5, 1, 3, 10]

    private struct Monitor: Hashable, Comparable {
        let node: String
        let name: String

        static func < (left: Self, right: Self) -> Bool {
            (left.node, left.name) < (right.node, right.name)
        }
    }

    private struct HealthCheckCounts {
        let type: String
        let method: String
        var counts = [Int](repeating: 0, count: DaemonMetrics.bounds.count + 1)
        var seconds = 0.0

        mutating func add(_ seconds: Double) {
            self.counts[DaemonMetrics.bounds.firstIndex { seconds <= $0 } ?? DaemonMetrics.bounds.count] += 1
            self.seconds += seconds
        }
    }

    private struct Recovery: Hashable, Comparable {
        let node: String
        let action: String

        static func < (left: Self, right: Self) -> Bool {
            (left.node, left.action) < (right.node, right.action)
        }
    }

    private struct Runbook: Hashable, Comparable {
        let name: String
        /// `nil` if there is only one cluster.
        let cluster: String?

        static func < (left: Self, right: Self) -> Bool {
            (left.name, left.cluster ?? "") < (right.name, right.cluster ?? "")
        }
    }

    private struct State {
        /// The cluster of each node; empty if there is only one.
        var clusters: [String: String] = [:]
        var nodes: [String] = []
        var types: [String: String] = [:]
        /// The monitors, sorted by node and then by name.
        var monitors: [Monitor] = []
        var healthChecks: [Monitor: HealthCheckCounts] = [:]
        var attempts: [Recovery: Int] = [:]
        var successes: [Recovery: Int] = [:]
        var runs: [Runbook: [String: Int]] = [:]
        var alerts: [AlertResult: Int] = [:]
        var notices = 0
        var failedDeliveries: [String: Int] = [:]
        var closings = 0
        var flapping: Set<String> = []
    }

    enum AlertResult: String, CaseIterable {
        case accepted
        /// A duplicate of an accepted alert.
        case repeated
        /// No runbook has a trigger for it.
        case unwatched
        case resolved
        /// Rejected as invalid, unauthenticated or over the limit.
        case refused
        /// Left out of a message by its sender.
        case truncated
        /// Accepted, and then not repeated while it waited.
        case expired
    }

    private typealias Page = MetricsPage

    private let state = Mutex(State())
    let deliveries = DeliveryMetrics()
    let backups = BackupMetrics()

    package init(inventory: Inventory) {
        self.watch(inventory)
    }

    /// Sets the monitored nodes.
    ///
    /// The counters of the remaining nodes are kept.
    func watch(_ inventory: Inventory) {
        let watched = inventory.nodes.filter { !$0.allMonitors.isEmpty }
        let clusters = (inventory.members == nil ? [] : inventory.nodes).map {
            ($0.name.text, inventory.name(ofCluster: $0.cluster))
        }
        self.state.withLock { state in
            state.clusters = Dictionary(clusters) { first, _ in first }
            var healthChecks: [Monitor: HealthCheckCounts] = [:]
            for node in watched {
                for monitor in node.allMonitors {
                    let key = Monitor(node: node.name.text, name: monitor.name)
                    let new = HealthCheckCounts(type: node.roles.first ?? "node", method: monitor.title)
                    let old = state.healthChecks[key]
                    healthChecks[key] = old?.type == new.type && old?.method == new.method ? old : new
                }
            }
            state.healthChecks = healthChecks
            state.monitors = healthChecks.keys.sorted()
            state.nodes = watched.map(\.name.text).sorted()
            let types = watched.map { ($0.name.text, $0.roles.first ?? "node") }
            state.types = Dictionary(types) { first, _ in first }
        }
    }

    /// Starts the counters of these runbooks and channels at 0, so that `increase()` sees their first event.
    func expect(_ plans: [Plan], in inventory: Inventory, cluster: String?, channels: [String]) {
        for plan in plans {
            self.expectRuns(of: plan.runbook, cluster: cluster)
        }
        let effects = Set(plans.flatMap(\.states).compactMap { $0.state.action.acting?.effect }).filter(
            \.isMutating
        )
        self.state.withLock { state in
            for effect in effects {
                for node in inventory.nodes.map(\.name.text) + ["engine"] {
                    let key = Recovery(node: node, action: effect.rawValue)
                    state.attempts[key, default: 0] += 0
                    state.successes[key, default: 0] += 0
                }
            }
            for channel in channels {
                state.failedDeliveries[channel, default: 0] += 0
            }
        }
    }

    func expectRuns(of name: String, cluster: String?) {
        let runbook = Runbook(name: name, cluster: cluster)
        self.state.withLock { state in
            for outcome in RunOutcome.allCases.map(\.rawValue) + ["stopped"] {
                state.runs[runbook, default: [:]][outcome, default: 0] += 0
            }
        }
    }

    // MARK: Counting

    func deliveryFailed(on channel: String) {
        self.state.withLock { $0.failedDeliveries[channel, default: 0] += 1 }
    }

    func healthChecked(at node: NodeName, by monitor: String, for seconds: Double) {
        let key = Monitor(node: node.text, name: monitor)
        self.state.withLock { $0.healthChecks[key]?.add(seconds) }
    }

    func attempted(_ effect: EffectClass, on node: NodeName?) {
        self.state.withLock {
            let key = Recovery(node: node?.text ?? "engine", action: effect.rawValue)
            $0.attempts[key, default: 0] += 1
            $0.successes[key, default: 0] += 0
        }
    }

    func succeeded(_ effect: EffectClass, on node: NodeName?) {
        self.state.withLock {
            $0.successes[Recovery(node: node?.text ?? "engine", action: effect.rawValue), default: 0] += 1
        }
    }

    func ended(_ name: String, _ outcome: RunOutcome?, cluster: String?) {
        let runbook = Runbook(name: name, cluster: cluster)
        self.state.withLock { $0.runs[runbook, default: [:]][outcome?.rawValue ?? "stopped", default: 0] += 1 }
    }

    func alerts(_ result: AlertResult, _ count: Int = 1) {
        self.state.withLock { $0.alerts[result, default: 0] += count }
    }

    func noted(_ note: MonitorLogEvent) {
        self.state.withLock { state in
            switch note {
            case .flapping(let node, _): state.flapping.insert(node.text)
            case .steady(let node): state.flapping.remove(node.text)
            case .expired(let alerts, _, _): state.alerts[.expired, default: 0] += alerts.count
            default: break
            }
        }
    }

    func closed() {
        self.state.withLock { $0.closings += 1 }
    }

    func notified() {
        self.state.withLock { $0.notices += 1 }
    }

    // MARK: Rendering

    /// The current values of the gauges.
    struct Moment {
        var waitingAlerts: Int
        var isFrozen: Bool
        /// The Unix time at which the monitor last made progress.
        var heartbeat: Double
        /// The Unix time at which the last round of probes completed, or `nil` before the first.
        var lastRound: Double?
        /// Whether each cluster is frozen; empty if there is only one.
        var clusters: [(name: String, isFrozen: Bool)] = []
        var channels: [ChannelHealth] = []
        var nodeHealth: [String: HealthModel.Health] = [:]
    }

    func text(_ moment: Moment) -> String {
        let state = self.state.withLock { $0 }
        var page = Page(clusters: state.clusters)
        page.begin("kafka_healing_health_checks_total", "counter", "Completed health checks.")
        for monitor in state.monitors {
            if let healthChecks = state.healthChecks[monitor] {
                let labels = [
                    ("node_id", monitor.node), ("node_type", healthChecks.type), ("method", healthChecks.method),
                ]
                page.sample("kafka_healing_health_checks_total", labels, Double(healthChecks.counts.reduce(0, +)))
            }
        }
        page.begin("kafka_healing_health_check_duration_seconds", "histogram", "The duration of health checks.")
        for monitor in state.monitors {
            if let healthChecks = state.healthChecks[monitor] {
                Self.histogram(healthChecks, [("node_id", monitor.node), ("method", healthChecks.method)], &page)
            }
        }
        page.begin(
            "kafka_healing_node_health_status",
            "gauge",
            "1 if the node is up, 0 if it is down, -1 if its health is unknown."
        )
        for node in state.nodes {
            if let health = moment.nodeHealth[node], let type = state.types[node] {
                let value: Double = health == .up ? 1 : health == .down ? 0 : -1
                page.sample(
                    "kafka_healing_node_health_status",
                    [("node_id", node), ("node_type", type)],
                    value
                )
            }
        }
        page.begin("selfheal_node_flapping", "gauge", "1 if the node's health is flapping.")
        for node in state.nodes {
            page.sample("selfheal_node_flapping", [("node_id", node)], state.flapping.contains(node) ? 1 : 0)
        }
        Self.recoveries(
            "kafka_healing_recovery_attempts_total",
            "Started commands that change something.",
            state.attempts,
            &page
        )
        Self.recoveries(
            "kafka_healing_recovery_success_total",
            "Successful commands that change something.",
            state.successes,
            &page
        )
        page.one(
            "kafka_healing_active_monitors",
            "gauge",
            "The number of active monitors.",
            Double(state.monitors.count)
        )
        page.one(
            "kafka_healing_memory_usage_bytes",
            "gauge",
            "The daemon's memory usage.",
            Double(ProcessUsage().residentBytes)
        )
        Self.others(state, moment, &page)
        self.deliveries.write(moment.channels, to: &page)
        self.backups.write(to: &page)
        page.externalSources()
        return page.text
    }

    private static func others(_ state: State, _ moment: Moment, _ page: inout Page) {
        page.begin("selfheal_runs_total", "counter", "Finished runs, by outcome.")
        for (runbook, outcomes) in state.runs.sorted(by: { $0.key < $1.key }) {
            for (outcome, count) in outcomes.sorted(by: { $0.key < $1.key }) {
                let cluster = runbook.cluster.map { [("cluster", $0)] } ?? []
                page.sample(
                    "selfheal_runs_total",
                    [("runbook", runbook.name), ("outcome", outcome)] + cluster,
                    Double(count)
                )
            }
        }
        page.begin("selfheal_alerts_total", "counter", "Received alerts and webhooks, by result.")
        for result in AlertResult.allCases {
            page.sample("selfheal_alerts_total", [("result", result.rawValue)], Double(state.alerts[result] ?? 0))
        }
        page.one("selfheal_alerts_waiting", "gauge", "Alerts that are waiting for a run.", Double(moment.waitingAlerts))
        page.one(
            "selfheal_notices_total",
            "counter",
            "Notifications about the daemon's decisions.",
            Double(state.notices)
        )
        page.begin(
            "selfheal_notice_failures_total",
            "counter",
            "Notifications that did not reach every recipient of a channel."
        )
        for (channel, count) in state.failedDeliveries.sorted(by: { $0.key < $1.key }) {
            page.sample("selfheal_notice_failures_total", [("channel", channel)], Double(count))
        }
        page.one(
            "selfheal_listener_closings_total",
            "counter",
            "Unexpected closings of the HTTP listener, which is then reopened.",
            Double(state.closings)
        )
        page.one(
            "selfheal_frozen",
            "gauge",
            "1 while a freeze blocks all triggers and changes.",
            moment.isFrozen ? 1 : 0
        )
        if !moment.clusters.isEmpty {
            page.begin(
                "selfheal_cluster_frozen",
                "gauge",
                "1 while a freeze blocks the cluster's triggers and changes."
            )
            for cluster in moment.clusters {
                page.sample("selfheal_cluster_frozen", [("cluster", cluster.name)], cluster.isFrozen ? 1 : 0)
            }
        }
        page.one(
            "selfheal_heartbeat_timestamp_seconds",
            "gauge",
            "The time at which the daemon last made progress.",
            moment.heartbeat
        )
        if let round = moment.lastRound {
            page.one(
                "selfheal_round_timestamp_seconds",
                "gauge",
                "The time at which the last round of health checks completed.",
                round
            )
        }
    }

    private static func histogram(_ healthChecks: HealthCheckCounts, _ labels: [(String, String)], _ page: inout Page) {
        let name = "kafka_healing_health_check_duration_seconds"
        var sum = 0
        for (bound, count) in zip(self.bounds.map { Page.number($0) } + ["+Inf"], healthChecks.counts) {
            sum += count
            page.sample("\(name)_bucket", labels + [("le", bound)], Double(sum))
        }
        page.sample("\(name)_sum", labels, healthChecks.seconds)
        page.sample("\(name)_count", labels, Double(sum))
    }

    private static func recoveries(_ name: String, _ help: String, _ counts: [Recovery: Int], _ page: inout Page) {
        page.begin(name, "counter", help)
        for (key, count) in counts.sorted(by: { $0.key < $1.key }) {
            page.sample(name, [("node_id", key.node), ("action_type", key.action)], Double(count))
        }
    }
}
