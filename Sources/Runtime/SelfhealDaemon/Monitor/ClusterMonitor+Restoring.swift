// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Gives the monitor machine its stored state, and changed configurations.
extension ClusterMonitor {
    /// Returns the machine with the state that the previous daemon stored.
    func restoredMachine() async throws -> MonitorMachine {
        let (configuration, scope) = (self.configuration, self.scope)
        let waiting = try await self.engine.waitingAlerts(in: scope)
        let plans = self.current.watched.map(\.plan)
        let problems = try await self.engine.problems(in: scope)
        let runs = try await self.engine.knownRuns(of: plans, in: scope)
        let watchedUntil = try await self.engine.watchedUntil(in: scope)
        var machine = MonitorMachine(
            settings: configuration.watch,
            inventory: configuration.inventory,
            runbooks: self.current.watched,
            runs: await self.engine.completing(runs, for: problems, watchedUntil: watchedUntil),
            freeze: try await self.engine.freeze(of: self.current.homes),
            alerts: waiting,
            answered: try await self.engine.countedAlerts(for: plans, beside: waiting, in: scope),
            zones: SystemZones.book(for: plans, configuration.watch),
            watchedUntil: watchedUntil,
            problems: problems
        )
        machine.label = self.label
        machine.inherit(holds: try await self.engine.holds.withDrains())
        machine.isPassive = scope == .spanning
        machine.lockConflicts = await self.lockConflicts()
        machine.inherit(
            try await self.engine.conditions(in: scope),
            nodes: try await self.engine.nodeRecords(in: scope),
            at: self.now
        )
        machine.history = DecisionHistory(try await self.engine.decisions(on: machine.watchedRunbooks, in: scope))
        self.health.update { [freeze = machine.freeze] in $0.isFrozen = freeze != nil }
        return machine
    }

    /// Takes over a freeze that changed after the machine was restored and before the daemon was attached.
    func catchUp() async throws {
        let freeze = try await self.engine.freeze(of: self.current.homes)
        if (freeze != nil) != self.health.now.isFrozen {
            self.inbox.yield(.event(self.event(for: freeze)))
        }
        let now = self.now
        self.health.update { reading in
            reading.handled = now
            reading.healthChecked = now
        }
    }

    /// Returns the event for a freeze that the monitor has not heard of from an operator.
    func event(for freeze: Freeze?) -> MonitorEvent {
        freeze.map { .froze($0, at: self.now) } ?? .thawed(by: Engine.daemonName, at: self.now)
    }

    /// Returns the reason that each runbook's locks are unavailable, because a monitor knows only its own runs.
    ///
    /// A lock that cannot be read is left to the engine, which takes it before the run starts.
    func lockConflicts() async -> [String: String] {
        var conflicts: [String: String] = [:]
        for (runbook, locks) in self.current.locks {
            conflicts[runbook] = try? await self.engine.conflict(over: locks)
        }
        return conflicts
    }

    func expectMetrics(_ configuration: SelfhealConfiguration) {
        let manual: [Plan] = self.current.loaded.filter { $0.scope == nil }.map(\.plan)
        self.metrics.expect(
            self.current.watched.map(\.plan) + manual,
            in: configuration.inventory,
            cluster: self.label,
            channels: configuration.channels.map(\.name)
        )
    }

    /// Gives the machine its part of the engine's new configuration.
    func reconfigure(_ machine: inout MonitorMachine) async -> [MonitorEffect] {
        let configuration = self.pacedConfiguration
        self.times.keep(configuration.inventory)
        var effects: [MonitorEffect] = []
        // Lost nodes cause a freeze, and the runbooks may now select from other clusters.
        if let freezes = try? await self.engine.activeFreezes(),
            case let freeze = freezes.freeze(of: self.current.homes), freeze != machine.freeze
        {
            self.health.update { $0.isFrozen = freeze != nil }
            effects = machine.handle(self.event(for: freeze))
        }
        return effects
            + machine.reconfigure(
                settings: configuration.watch,
                inventory: configuration.inventory,
                runbooks: self.current.watched,
                zones: SystemZones.book(for: self.current.watched.map(\.plan), configuration.watch),
                at: self.now
            )
    }
}
