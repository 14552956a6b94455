// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Prepares the monitor of one cluster, and relates it to the others.
extension Daemon {
    /// The current configuration with this monitor's nodes.
    var configuration: SelfhealConfiguration {
        self.engine.configuration.seen(by: self.scope)
    }

    /// All monitors, if this is the default cluster's.
    var monitors: [Daemon] {
        var own = self
        own.label = self.engine.configuration.label(of: self.scope)
        return [own] + self.others
    }

    /// This value for work that concerns no single cluster.
    var unlabelled: Daemon {
        var copy = self
        copy.label = nil
        return copy
    }

    /// Returns a message with the monitor's cluster in front, if there are several.
    func labelled(_ message: String) -> String {
        self.label.map { "[\($0)] \(message)" } ?? message
    }

    /// The reason that this monitor is unhealthy, or `nil`.
    var healthProblem: String? {
        let configuration = self.pacedConfiguration
        return self.daemonHealth.now.healthProblem(
            at: self.now,
            nodes: configuration.inventory.nodes.count { $0.monitor != nil },
            staleAfter: configuration.watch.lifetime(watching: configuration.inventory)
        ).map(self.labelled)
    }

    /// Returns the machine with the state that the previous daemon stored.
    func restoredMachine() async throws -> MonitorMachine {
        let (configuration, scope) = (self.configuration, self.scope)
        let waiting = try await self.engine.waitingAlerts(in: scope)
        let plans = self.current.watched.map(\.plan)
        var machine = MonitorMachine(
            settings: configuration.watch,
            inventory: configuration.inventory,
            runbooks: self.current.watched,
            runs: try await self.engine.knownRuns(of: plans, in: scope),
            freeze: try await self.engine.freeze(of: self.current.homes),
            alerts: waiting,
            answered: try await self.engine.countedAlerts(for: plans, beside: waiting, in: scope),
            zones: SystemZones.book(for: plans, configuration.watch),
            watchedUntil: try await self.engine.watchedUntil(in: scope)
        )
        machine.isPassive = scope == .spanning
        machine.lockConflicts = await self.lockConflicts()
        machine.inherit(try await self.engine.conditions(in: scope), at: self.now)
        machine.history = DecisionHistory(try await self.engine.decisions(on: machine.watchedRunbooks, in: scope))
        self.daemonHealth.update { [freeze = machine.freeze] in $0.isFrozen = freeze != nil }
        return machine
    }

    /// Attaches the monitor to the engine.
    func attach() async throws {
        self.listen()
        // An operator may have frozen or unfrozen since the machine was restored.
        let freeze = try await self.engine.freeze(of: self.current.homes)
        if (freeze != nil) != self.daemonHealth.now.isFrozen {
            self.inbox.yield(.event(self.event(for: freeze)))
        }
        let now = self.now
        self.daemonHealth.update { reading in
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
}
