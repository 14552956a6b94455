// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
package import Monitoring
import RunCore
import RunPlan
import RunPorts
package import RunStorage
package import RunVocabulary
import Synchronization
import SystemIO

/// Keeps the ``HoldLedger`` of a store.
///
/// The holds of unfinished runs are derived from their journals, so taking a node down costs no further write.
package final class HoldStore: Sendable {
    private struct Observer {
        let notify: @Sendable ([Hold]) -> Void
    }

    /// The key under which all changes take turns.
    private static let turn: RunID = "holds"

    let clock: any WallClock
    private let store: any Store
    private let audit: AuditTrail?
    /// `nil` until the store has been read.
    private let ledger = Mutex<HoldLedger?>(nil)
    private let turns = RunTurns()
    private let observer = Mutex<Observer?>(nil)

    /// Creates a view of the holds; `audit` is needed only for the changes of operators.
    package init(store: any Store, audit: AuditTrail? = nil, clock: any WallClock = SystemWallClock()) {
        self.clock = clock
        self.store = store
        self.audit = audit
    }

    package func current() async throws -> [Hold] {
        try await self.loaded().holds(at: self.clock.now)
    }

    /// The holds for synchronous callers, which are valid once a run has written to its journal.
    var known: [Hold] {
        self.ledger.withLock { $0 }?.holds(at: self.clock.now) ?? []
    }

    /// Calls `body` after each change, in order.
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
        try await self.change { ledger in
            try ledger.place(hold)
            return ((), [self.event(.maintenanceStarted, of: hold, by: hold.by)])
        }
    }

    /// Ends holds for an operator; `body` removes and returns them.
    package func end(
        by person: PersonName,
        _ body: @Sendable (inout HoldLedger) throws -> [Hold]
    ) async throws -> [Hold] {
        try await self.change { ledger in
            let ended = try body(&ledger)
            return (ended, ended.map { self.event(.maintenanceEnded, of: $0, by: person) })
        }
    }

    package func forgetLapsedHolds(on nodes: [NodeName]) async throws {
        try await self.change { ($0.forgetLapsedHolds(on: Set(nodes), at: self.clock.now), []) }
    }

    /// Ends the hold of a run that can never continue.
    func lapse(_ run: RunID) async throws {
        try await self.change { ($0.lapse(run, at: self.clock.now), []) }
    }

    /// Follows the events of a run before they are journaled, so that no command is sent ahead of its hold.
    func follow(_ events: [RunEvent], causing effects: [[RunEffect]], of binding: RunBinding) async throws {
        let known = try await self.loaded()
        guard zip(events, effects).contains(where: { known.isAffected(by: $0, causing: $1, of: binding) }) else {
            return
        }
        try await self.change { ledger in
            for (event, effects) in zip(events, effects) {
                ledger.follow(event, causing: effects, of: binding)
            }
            return ((), [])
        }
    }

    private func change<Value: Sendable>(
        _ body: @Sendable (inout HoldLedger) throws -> (Value, [AuditEvent])
    ) async throws -> Value {
        try await self.turns.takingTurn(in: Self.turn) {
            let old = try await self.loaded()
            var new = old
            let (value, events) = try body(&new)
            if new.stored != old.stored {
                let rows = try self.audit?.rows(events) ?? []
                try await self.store.set(StateKeys.holds, to: new.stored.isEmpty ? nil : new.stored, audit: rows)
            }
            self.ledger.withLock { [new] in $0 = new }
            self.notifyObserver()
            return value
        }
    }

    private func notifyObserver() {
        if let observer = self.observer.withLock({ $0 }) {
            observer.notify(self.known)
        }
    }

    private func loaded() async throws -> HoldLedger {
        if let ledger = self.ledger.withLock({ $0 }) {
            return ledger
        }
        var ledger = HoldLedger(stored: try await self.store.value(for: StateKeys.holds) ?? [])
        for summary in try await self.store.runs(.unfinished) where summary.state != RunState.stopped.rawValue {
            do {
                let binding = try await self.store.binding(of: RunID(summary.id))
                var machine = RunMachine(binding: binding)
                for event in try await self.store.events(of: binding.run) {
                    // A journal that contradicts its plan is reported when the run is driven.
                    ledger.follow(event, causing: (try? machine.handle(event)) ?? [], of: binding)
                }
            } catch  where error.indicatesCorruption {
                // One damaged journal must not keep every other run from starting.
            }
        }
        // A ledger that was loaded in the meantime may be newer.
        return self.ledger.withLock { [ledger] known in
            known = known ?? ledger
            return known ?? ledger
        }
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
