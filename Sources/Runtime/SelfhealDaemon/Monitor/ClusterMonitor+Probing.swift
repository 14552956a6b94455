// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import WatchSettings

/// Runs each probe in its own task, and passes the results to the monitor in batches.
extension ClusterMonitor {
    /// The probe runner and the inventory, fetched from the engine once for many probes.
    ///
    /// It is a class so that each probe task retains a single reference.
    final class ProbeSources: Sendable {
        let prober: any ProbeRunner
        let inventory: Inventory
        let settings: MonitorSettings
        let executor: (any TaskExecutor)?

        init(prober: any ProbeRunner, configuration: SelfhealConfiguration) {
            self.prober = prober
            self.inventory = configuration.inventory
            self.settings = configuration.watch
            self.executor = prober.executor
        }
    }

    /// The monitor's configuration with the intervals that are in effect.
    ///
    /// Facts expire after a multiple of the interval, so slower probes do not make nodes unknown.
    var pacedConfiguration: SelfhealConfiguration {
        var configuration = self.configuration
        let factor = self.slowdown.factor
        guard factor > 1 else {
            return configuration
        }
        configuration.watch.every = configuration.watch.every * factor
        configuration.inventory.nodes = configuration.inventory.nodes.map { node in
            var node = node
            node.monitors = node.monitors?.map { monitor in
                var monitor = monitor
                monitor.every = monitor.every.map { $0 * factor }
                return monitor
            }
            return node
        }
        return configuration
    }

    var probeSources: ProbeSources {
        let configuration = self.configuration
        let own = SharingProber(base: self.engine.monitors, answers: self.answers, settings: configuration.watch)
        var prober = self.dependencies.monitors ?? own
        if let shared = self.sharedProbes {
            prober = InstanceProber(base: prober, shared: shared, settings: configuration.watch)
        }
        return ProbeSources(prober: prober, configuration: configuration)
    }

    func healthCheck(at node: NodeName, by monitor: String, _ probeSources: ProbeSources) async {
        let begin = ContinuousClock.now
        let time = self.times.time(for: node, by: monitor, in: probeSources.inventory, probeSources.settings)
        let report = await probeSources.prober.healthCheck(
            at: node,
            by: monitor,
            in: probeSources.inventory,
            within: time
        )
        let duration = ContinuousClock.now - begin
        self.times.learn(from: report, by: monitor, after: duration, probeSources.settings)
        self.metrics.healthChecked(at: node, by: monitor, for: duration / .seconds(1))
        let controls = self.engine.debugControls
        if controls.begin() != nil {
            let what = self.labelled(monitor.isEmpty ? "health check" : "health check '\(monitor)'")
            controls.log(report, of: what, in: nil, took: controls.end(.healthChecks, since: begin))
        }
        guard self.batcher.add(report, by: monitor) else {
            return
        }
        // Yield, so that other finished probes can add their results first.
        await Task.yield()
        let now = self.now
        for (monitor, reports) in self.batcher.take() {
            self.inbox.yield(.event(.healthChecked(reports, by: monitor, at: now)))
            self.spanningInbox?.yield(.event(.healthChecked(reports, by: monitor, at: now)))
        }
    }
}

/// The factor by which the memory limit has lengthened one monitor's probe intervals.
final class ProbeSlowdown: Sendable {
    private let value = Atomic(1)

    var factor: Int {
        get { self.value.load(ordering: .relaxed) }
        set { self.value.store(newValue, ordering: .relaxed) }
    }
}

/// Batches probe reports, so that a thousand simultaneous results become one event per monitor.
final class ProbeResultBatcher: Sendable {
    private let reports: Mutex<[(monitor: String, reports: [ProbeReport])]> = Mutex([])

    /// Adds a report, and returns whether the batch was empty, in which case the caller must deliver it.
    func add(_ report: ProbeReport, by monitor: String) -> Bool {
        self.reports.withLock { all in
            let isFirst = all.isEmpty
            if let index = all.firstIndex(where: { $0.monitor == monitor }) {
                all[index].reports.append(report)
            } else {
                all.append((monitor, [report]))
            }
            return isFirst
        }
    }

    func take() -> [(monitor: String, reports: [ProbeReport])] {
        self.reports.withLock { all in
            defer { all = [] }
            return all
        }
    }
}
