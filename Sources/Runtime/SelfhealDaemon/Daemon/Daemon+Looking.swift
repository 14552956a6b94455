// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization

/// Looking at nodes: each look is a task of its own, and what they find out is handed over together.
extension Daemon {
    /// What looks at nodes, and where they are; taken out of the engine once for many looks.
    ///
    /// A class, so that each of them holds one thing instead of all that is in here.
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

    var eyes: ProbeSources {
        let configuration = self.engine.configuration
        let own = SharingProber(base: self.engine.monitors, answers: self.answers, settings: configuration.watch)
        return ProbeSources(prober: self.surroundings.monitors ?? own, configuration: configuration)
    }

    func look(at node: NodeName, by monitor: String, _ eyes: ProbeSources) async {
        let begin = ContinuousClock.now
        let time = self.times.time(for: node, by: monitor, in: eyes.inventory, eyes.settings)
        let report = await eyes.prober.look(at: node, by: monitor, in: eyes.inventory, within: time)
        let duration = ContinuousClock.now - begin
        self.times.learn(from: report, by: monitor, after: duration, eyes.settings)
        self.metrics.looked(at: node, by: monitor, for: duration / .seconds(1))
        guard self.tray.add(report, by: monitor) else {
            return
        }
        // Whoever has an answer by now comes first, and adds it.
        await Task.yield()
        let now = self.now
        for (monitor, reports) in self.tray.take() {
            self.inbox.yield(.event(.looked(reports, by: monitor, at: now)))
        }
    }
}

/// Reports on their way to the watch: a thousand answers that come together are one event for each monitor.
final class ProbeResultBatcher: Sendable {
    private let reports: Mutex<[(monitor: String, reports: [ProbeReport])]> = Mutex([])

    /// Says whether the tray was empty, and so has to be brought to the watch.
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
