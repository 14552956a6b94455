// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunVocabulary

/// Detects when the monitors' results have stopped changing, so that rounds can be skipped.
struct IdleFastForward: Sendable {
    private struct Snapshot: Sendable {
        var facts: [String: Fact]
        var health: Fact?
    }

    /// The last results, by ``MonitoredNodes`` index.
    private var last: [Int: Snapshot] = [:]
    private var hasChanged = false
    /// The number of consecutive rounds in which no result changed.
    private(set) var rounds = 0

    /// Records a probe result and the node's health.
    mutating func see(_ place: Int, _ facts: [String: Fact], _ health: Fact?) {
        guard let last = self.last[place], last.health == health, last.facts == facts else {
            self.last[place] = Snapshot(facts: facts, health: health)
            self.hasChanged = true
            return
        }
    }

    /// Records a change in the cluster, after which earlier results no longer predict the next.
    mutating func recordChange() {
        self.hasChanged = true
    }

    mutating func roundBegins() {
        self.rounds = self.hasChanged ? 0 : self.rounds + 1
        self.hasChanged = false
    }
}

/// Skips idle monitoring rounds.
extension Simulation {
    /// The number of rounds that are still simulated before the next event, so that facts are as fresh as without
    /// skipping.
    private static let driven: Int64 = 2

    /// The number of rounds from now that would change neither a result nor a node's health.
    ///
    /// The cluster changes only at scheduled times, and has not changed since the last probes. Until the next such
    /// time, every probe repeats its result. Once the hysteresis has settled, health and trigger verdicts depend on
    /// nothing else.
    var skippedRounds: Int64 {
        let monitors = self.scenario.monitors
        guard self.skipsIdleRounds, self.machine == nil, self.quiet.rounds > max(monitors.downAfter, monitors.upAfter),
            self.scenario.durations.probe.range.upperBound < monitors.every,
            self.watches.allSatisfy({ $0.wakeAt == nil && !$0.trigger.readsTime })
        else {
            return 0
        }
        let isProbing = self.queue.nextMoment { if case .monitored = $0 { true } else { false } } != nil
        guard !isProbing else {
            return 0
        }
        let limit = Instant(milliseconds: self.scenario.until.count)
        let next = [self.queue.nextMoment, self.clusterState.nextMoment, limit].compactMap { $0 }.min() ?? limit
        return max(0, next.elapsed(since: self.now).count / monitors.every.count - Self.driven)
    }

    /// Consumes the random numbers that the skipped probes would have drawn, so that later draws are unaffected.
    mutating func skipRounds(_ rounds: Int64) {
        if self.scenario.durations.probe.isDrawn {
            self.generator.skip(UInt64(rounds) * UInt64(self.monitored.names.count))
        }
        self.queue.add(.monitorRound, at: self.now + Milliseconds(self.scenario.monitors.every.count * rounds))
    }
}

extension PlanTrigger {
    /// Whether the condition depends on time, so that the same facts can give another result later.
    fileprivate var readsTime: Bool {
        ["observed_at", "elapsed", "run.now"].contains { word in self.expressions.contains { $0.text.contains(word) } }
    }
}
