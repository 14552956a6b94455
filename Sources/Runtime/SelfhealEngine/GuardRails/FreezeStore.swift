// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
package import Monitoring
package import RunStorage
import RunVocabulary
import Synchronization
import SystemIO

/// Persists the freeze in the store, so that it outlives the engine.
///
/// Only the store's holder writes to it, so a value that was read stays valid until it is changed here.
package final class FreezeStore: Sendable {
    private enum Knowledge {
        case unread
        case known(Freeze?)
    }

    /// A longer reason is cut, because it is repeated in every refusal and a freeze must never be refused.
    private static let maxReasonLength = 1_000

    private let store: any Store
    private let knowledge = Mutex(Knowledge.unread)

    package init(store: any Store) {
        self.store = store
    }

    /// Returns the active freeze, if any.
    package func current() async throws -> Freeze? {
        if case .unread = self.knowledge.withLock({ $0 }) {
            let stored = try await self.store.value(for: StateKeys.freeze)
            self.knowledge.withLock { knowledge in
                // A value that was stored in the meantime is newer.
                if case .unread = knowledge {
                    knowledge = .known(stored)
                }
            }
        }
        return self.known
    }

    /// The active freeze for synchronous callers.
    ///
    /// It is valid once ``current()`` has been called.
    var known: Freeze? {
        if case .known(let freeze) = self.knowledge.withLock({ $0 }) { freeze } else { nil }
    }

    /// Freezes or unfreezes for an operator, and calls `changed` once the change is durable.
    func perform(
        _ request: DaemonRequest,
        as principal: Principal,
        changed: (Freeze?) -> Void = { _ in }
    ) async throws -> ControlResult {
        try principal.requireOperator()
        switch (request, try await self.current()) {
        case (.freeze, let current?):
            throw ControlFailure(.conflict, "already \(current.text); run 'selfheal unfreeze' to lift the freeze")
        case (.freeze(let because), nil):
            let reason = because.prefix(Self.maxReasonLength).printable
            let freeze = Freeze(by: principal.name, because: reason, since: SystemWallClock().now)
            try await self.keep(freeze)
            changed(freeze)
            return .frozen
        case (.unfreeze, let current?):
            try await self.keep(nil)
            changed(nil)
            return .unfrozen(previousState: current.text)
        case (.unfreeze, nil): throw ControlFailure(.conflict, "there is no freeze")
        case (.why, _): throw ControlFailure.noDaemon
        }
    }

    /// Persists a freeze or its end, which then takes effect.
    func keep(_ freeze: Freeze?) async throws {
        try await self.store.set(StateKeys.freeze, to: freeze)
        self.knowledge.withLock { $0 = .known(freeze) }
    }
}
