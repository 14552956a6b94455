// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunVocabulary

/// The monitors and triggers of a runbook that is simulated without the daemon.
extension Simulation {
    // MARK: Probes

    mutating func beginMonitorRound() {
        self.quiet.roundBegins()
        let skipped = self.skippedRounds
        if skipped > 0 {
            self.skipRounds(skipped)
            return
        }
        for place in self.monitored.names.indices {
            self.queue.add(.monitored(place, silent: false), at: self.now + self.latency())
        }
        self.queue.add(.monitorRound, at: self.now + self.scenario.monitors.every)
    }

    mutating func finishMonitoring(_ place: Int, isSilent: Bool) {
        var facts = SimulatedProcess.silence
        if !isSilent {
            let snapshot = self.monitored.snapshot(of: place, in: &self.clusterState)
            guard !snapshot.isSilent else {
                self.queue.add(.monitored(place, silent: true), at: self.now + self.scenario.monitors.timeout)
                return
            }
            facts = snapshot.facts
        }
        if self.watch == nil {
            self.see(place, facts)
        } else {
            self.reportToMonitor(ofProbeAt: place, facts)
        }
    }

    private mutating func see(_ place: Int, _ facts: [String: Fact]) {
        let node = self.monitored.names[place]
        let (opinion, change) = self.health[node, default: HealthModel()].see(
            facts,
            at: self.now,
            self.scenario.monitors.thresholds
        )
        if let change {
            let isHalfAlive = change == .down && facts["answered"] == .bool(true)
            self.note(.monitor, target: node, isHalfAlive ? "responds but is not serving" : change.text)
        }
        let health = opinion?.fact
        self.quiet.see(place, facts, health)
        self.watchTriggers { watch, now in
            watch.see(node, facts, health: health, at: now)
            return watch.evaluate(at: now)
        }
    }

    mutating func watchClock() {
        self.watchTriggers { watch, now in watch.evaluate(at: now) }
    }

    // MARK: Triggers

    private mutating func watchTriggers(_ body: (inout TriggerEvaluator, Instant) -> [TriggerEvaluator.Change]) {
        for index in self.watches.indices {
            for change in body(&self.watches[index], self.now) {
                self.record(change, of: index)
                if case .fired = change.finding {
                    self.fire(giving: change.parameters ?? [:], on: self.watches[index].facts(of: change.instance))
                    return
                }
            }
        }
    }

    private mutating func record(_ change: TriggerEvaluator.Change, of index: Int) {
        let last = self.findings[index].updateValue(change.finding, forKey: change.instance) ?? .quiet
        let trigger = self.watches[index].trigger
        let node = self.watches[index].node(of: change.instance).map { " for \($0)" } ?? ""
        switch (last, change.finding) {
        case (_, .holding):
            let values = self.watches[index].valuesText(of: change.instance)
            self.note(.trigger, "true\(node), pending for \(trigger.holdsFor)\(values)")
        case (.holding, .quiet): self.note(.trigger, "the condition is no longer true\(node)")
        case (.holding, .unknown(let reason)): self.note(.trigger, "the condition became unknown\(node): \(reason)")
        default: break
        }
    }

    private mutating func fire(giving given: [String: Fact], on facts: [String: [String: Fact]]) {
        let name = self.plan.runbook
        switch self.plan.autonomy {
        case .observe:
            let reason = "'autonomy: observe' only notifies, so no run was started"
            self.note(.trigger, "fired; \(reason)")
            self.finish(.notStarted(reason: reason))
        case .approve:
            self.startAlone(
                because: "fired: \(name) starts; the daemon would request approval first ('autonomy: approve')",
                given: given,
                triggerFacts: facts
            )
        case .automatic: self.startAlone(because: "fired: \(name) starts", given: given, triggerFacts: facts)
        }
    }
}

extension Scenario.Monitors {
    fileprivate var thresholds: HealthModel.Thresholds {
        HealthModel.Thresholds(downAfter: self.downAfter, upAfter: self.upAfter, round: self.every + self.timeout)
    }

    /// The age at which facts become stale: three rounds plus the timeout.
    var staleAfter: Milliseconds {
        self.every * 3 + self.timeout
    }
}
