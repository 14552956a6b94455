// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ClusterWatch
import RunCore
import RunJournal
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import Synchronization
import WorldAdapters

/// The targets that one run has changed, held to the limits of the configuration.
///
/// They are counted again from the journal when a run is taken up, so that no restart gives it more.
final class TouchedTargets: Safeguard {
    /// As they are now: they may be changed while the run is under way.
    private let limits: @Sendable () -> TouchLimits
    private let inventory: Inventory
    private let ledger: TouchLedger
    private let clock: any WallClock
    /// By how many acts each was changed, those under way included.
    private let touched: Mutex<[NodeName: Int]>

    init(
        _ limits: @escaping @autoclosure @Sendable () -> TouchLimits,
        in inventory: Inventory,
        after changes: [BegunChange],
        ledger: TouchLedger = TouchLedger(),
        clock: any WallClock = SystemWallClock()
    ) {
        self.clock = clock
        self.limits = limits
        self.inventory = inventory
        self.ledger = ledger
        let touches = Self.touches(by: changes, in: inventory)
        ledger.add(touches)
        self.touched = Mutex(touches.mapValues { _ in 1 })
    }

    /// When each target was last changed.
    static func touches(by changes: [BegunChange], in inventory: Inventory) -> [NodeName: Instant] {
        Dictionary(changes.compactMap { act, moment in act.changedTarget(in: inventory).map { ($0, moment) } }) { $1 }
    }

    /// Sends an act unless it would change too much; an act of which nothing ran has changed nothing.
    func send(_ act: Act, by body: () async -> CommandReport) async -> CommandReport {
        let moment = self.clock.now
        guard let target = act.changedTarget(in: self.inventory) else {
            return await body()
        }
        if let reason = self.refusal(of: target, at: moment) {
            return CommandReport(.notSent(reason: reason))
        }
        let report = await body()
        if report.wasNeverSent {
            self.takeBack(target, at: moment)
        }
        return report
    }

    private func takeBack(_ target: NodeName, at moment: Instant) {
        self.touched.withLock { touched in
            let left = (touched[target] ?? 1) - 1
            touched[target] = left > 0 ? left : nil
        }
        self.ledger.takeBack(target, at: moment)
    }

    /// Takes a target in, or says why it must not be changed.
    func refusal(of target: NodeName, at moment: Instant) -> String? {
        let limits = self.limits()
        return self.touched.withLock { touched in
            if touched[target] == nil,
                let reason = limits.refusal(of: target, after: Set(touched.keys), in: self.inventory)
            {
                return reason
            }
            if let reason = self.ledger.refusal(of: target, limits.together, in: self.inventory, at: moment) {
                return reason
            }
            touched[target, default: 0] += 1
            return nil
        }
    }
}

/// When each target was last changed by any run.
final class TouchLedger: Sendable {
    private struct State {
        var touches: [NodeName: Instant] = [:]
        /// What was known of each before its last change.
        var earlier: [NodeName: Instant] = [:]
        var isComplete = false
    }

    private let state = Mutex(State())

    /// Whether what earlier engines did is in it.
    var isComplete: Bool {
        self.state.withLock { $0.isComplete }
    }

    /// Takes in what a journal tells; the same may be told twice.
    func add(_ touches: [NodeName: Instant], completing: Bool = false) {
        self.state.withLock { state in
            state.touches.merge(touches) { max($0, $1) }
            state.isComplete = state.isComplete || completing
        }
    }

    func refusal(
        of target: NodeName,
        _ limits: TogetherLimits?,
        in inventory: Inventory,
        at moment: Instant
    ) -> String? {
        self.state.withLock { state in
            if let reason = limits?.refusal(of: target, after: state.touches, in: inventory, at: moment) {
                return reason
            }
            state.earlier[target] = state.touches.updateValue(moment, forKey: target)
            return nil
        }
    }

    /// Forgets a change that did not happen, unless there was another since.
    func takeBack(_ target: NodeName, at moment: Instant) {
        self.state.withLock { state in
            if state.touches[target] == moment {
                state.touches[target] = state.earlier.removeValue(forKey: target)
            }
        }
    }
}

extension Engine {
    /// Counts what runs have changed lately that nobody drives any more, once, where a limit asks for it.
    func completeLedger(for limits: TouchLimits) async throws {
        guard let limits = limits.together, !self.ledger.isComplete else {
            return
        }
        let since = self.clock.now.milliseconds - limits.window.count
        var touches: [NodeName: Instant] = [:]
        for summary in try await self.store.runs(.latest(JournalLimits.runsPerListing)) where summary.updatedAt >= since
        {
            let run = RunID(summary.id)
            do {
                let binding = try await self.store.binding(of: run)
                let changes = binding.changes(in: try await self.store.events(of: run))
                touches.merge(TouchedTargets.touches(by: changes, in: binding.inventory)) { max($0, $1) }
            } catch  where error.tellsOfDamage {
                // One journal that nobody can read must not keep every other run from beginning.
            }
        }
        self.ledger.add(touches, completing: true)
    }
}
