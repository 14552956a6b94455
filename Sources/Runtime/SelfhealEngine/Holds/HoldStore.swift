// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
package import Monitoring
import RunCore
import RunExecutor
package import RunPlan
package import RunStorage
package import RunVocabulary
import Synchronization
import SystemIO

/// Loads the ``NodeClaims`` of a store, and persists their holds.
///
/// The holds of unfinished runs follow from their stored decisions, so taking a node down costs no further write.
package final class HoldStore: Sendable {
    private struct Observer {
        let notify: @Sendable ([Hold]) -> Void
    }

    /// The key under which all changes take turns.
    private static let turn: RunID = "holds"
    /// The number of unfinished runs that are read to describe the effect of a new hold.
    private static let describedRunLimit = 50

    let clock: any WallClock
    private let store: any Store
    private let audit: AuditTrail?
    /// They have the holds once a run has written to its journal, or ``loaded()`` has returned.
    let records = SharedRecords()
    private let isLoaded = Mutex(false)
    private let turns = RunTurns()
    private let observer = Mutex<Observer?>(nil)

    /// Creates a view of the holds; `audit` is needed only for the changes of operators.
    ///
    /// With an `inventory`, holds follow their nodes through a rename.
    package init(
        store: any Store,
        inventory: Inventory? = nil,
        audit: AuditTrail? = nil,
        clock: any WallClock = SystemWallClock()
    ) {
        if let inventory {
            self.records.update { $0.adopt(inventory) }
        }
        self.clock = clock
        self.store = store
        self.audit = audit
    }

    package func current() async throws -> [Hold] {
        try await self.loaded().holds(at: self.clock.now)
    }

    /// Returns the holds, and the drains that have outlived their runs.
    package func withDrains() async throws -> [Hold] {
        let records = try await self.loaded()
        return records.holds(at: self.clock.now) + records.drains
    }

    /// Takes the nodes of a new configuration.
    func adopt(_ inventory: Inventory) {
        let isRenamed = self.records.update { [now = self.clock.now] records in
            let old = records.holds(at: now) + records.drains
            records.adopt(inventory)
            return records.holds(at: now) + records.drains != old
        }
        if isRenamed {
            self.notifyObserver()
        }
    }

    /// Calls `body` with the holds and the drains after each change, in order.
    func observe(_ body: (@Sendable ([Hold]) -> Void)?) {
        self.observer.withLock { $0 = body.map { Observer(notify: $0) } }
    }

    /// Tells the observer the current holds.
    package func announce() async throws {
        _ = try await self.loaded()
        await self.turns.takingTurn(in: Self.turn) { self.notifyObserver() }
    }

    /// Places an operator's hold.
    package func place(_ hold: Hold) async throws {
        try await self.change { records in
            try records.place(hold)
            return ((), [self.event(.maintenanceStarted, of: hold, by: hold.by)])
        }
    }

    /// Describes the unfinished runs that may still reach a node of a new hold.
    package func runs(meeting hold: Hold) async -> [String] {
        var lines: [String] = []
        // The hold stands even if no run can be read.
        for summary in ((try? await self.store.runs(.unfinished)) ?? []).prefix(Self.describedRunLimit) {
            guard let binding = try? await self.store.binding(of: RunID(summary.id)),
                binding.mayChange(anyOf: hold.nodes)
            else {
                continue
            }
            let response =
                binding.requestedBy != hold.by || binding.requestedBy == Engine.daemonName
                ? "stops before it changes a held node"
                : "this hold does not stop it; to do that: selfheal pause \(summary.id)"
            lines.append("run \(summary.id) of '\(summary.runbook)' is unfinished, and \(response)")
        }
        return lines
    }

    /// Ends holds for an operator; `body` removes and returns them.
    package func end(
        by person: PersonName,
        _ body: @Sendable (inout NodeClaims) throws -> [Hold]
    ) async throws -> [Hold] {
        try await self.change { records in
            let ended = try body(&records)
            return (ended, ended.map { self.event(.maintenanceEnded, of: $0, by: person) })
        }
    }

    package func forgetLapsedHolds(on nodes: [NodeName]) async throws {
        try await self.change { [now = self.clock.now] in ($0.forgetLapsedHolds(on: Set(nodes), at: now), []) }
    }

    func moveSilences(from former: String, to cluster: String) async throws {
        try await self.change { ($0.moveSilences(from: former, to: cluster), []) }
    }

    /// Ends the hold of a run that can never continue.
    func lapse(_ run: RunID) async throws {
        try await self.change { [now = self.clock.now] in ($0.lapse(run, at: now), []) }
    }

    /// Follows the events of a run before they are journaled, so that no command is sent ahead of its hold.
    func follow(_ entries: [JournalEntry], of binding: RunBinding) async throws {
        let known = try await self.loaded()
        guard entries.contains(where: { known.isAffected(by: $0.event, causing: $0.effects, of: binding) }) else {
            return
        }
        try await self.change { records in
            for entry in entries {
                records.follow(entry.event, causing: entry.effects, of: binding)
            }
            return ((), [])
        }
    }

    /// Applies `body` to a copy, and once its holds are durable to the records, which commands keep changing meanwhile.
    private func change<Value: Sendable>(
        _ body: @Sendable (inout NodeClaims) throws -> (Value, [AuditEvent])
    ) async throws -> Value {
        try await self.turns.takingTurn(in: Self.turn) {
            let old = try await self.loaded()
            var new = old
            let (value, events) = try body(&new)
            var rows = try self.audit?.rows(events) ?? []
            for (key, holds, before) in [
                (StateKeys.drains, new.drains, old.drains), (StateKeys.holds, new.stored, old.stored),
            ]
            where holds != before {
                try await self.store.set(key, to: holds.isEmpty ? nil : holds, audit: rows)
                rows = []
            }
            try self.records.update { _ = try body(&$0) }
            self.notifyObserver()
            return value
        }
    }

    private func notifyObserver() {
        if let observer = self.observer.withLock({ $0 }) {
            let records = self.records.current
            observer.notify(records.holds(at: self.clock.now) + records.drains)
        }
    }

    func loaded() async throws -> NodeClaims {
        guard !self.isLoaded.withLock({ $0 }) else {
            return self.records.current
        }
        var records = NodeClaims(
            stored: try await self.store.value(for: StateKeys.holds) ?? [],
            drains: try await self.store.value(for: StateKeys.drains) ?? []
        )
        for summary in try await self.store.runs(.unfinished) where summary.state != RunState.stopped.rawValue {
            do {
                let journal = try await self.store.journal(of: RunID(summary.id), audit: self.audit?.keys)
                for entry in journal.entries {
                    records.follow(entry.event, causing: entry.effects, of: journal.binding)
                }
            } catch  where error.indicatesCorruption {
                // One damaged journal must not keep every other run from starting.
            }
        }
        // Records that were loaded in the meantime may be newer.
        self.isLoaded.withLock { [records] isLoaded in
            if !isLoaded {
                self.records.update { $0.restore(from: records) }
            }
            isLoaded = true
        }
        return self.records.current
    }

    private func event(_ kind: AuditEvent.Kind, of hold: Hold, by person: PersonName) -> AuditEvent {
        AuditEvent(
            kind,
            at: self.clock.now,
            by: person.text,
            run: hold.run?.text,
            [
                "nodes": hold.nodes.isEmpty ? nil : hold.nodes.sorted().map(\.text).joined(separator: ","),
                "runbook": hold.runbook, "cluster": hold.cluster, "holder": hold.by.text, "reason": hold.reason,
                "until": hold.until.map { CivilDateTime(unixMilliseconds: $0.milliseconds).rfc3339 },
            ]
        )
    }
}
