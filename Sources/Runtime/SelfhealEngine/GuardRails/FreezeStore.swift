// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
package import Monitoring
package import RunStorage
import RunVocabulary
import Synchronization
import SystemIO

/// Keeps a freeze in the store, where it outlives every engine.
///
/// Whoever holds the store alone writes there, so what was read once stays true until it is changed here.
package final class FreezeStore: Sendable {
    private enum Knowledge {
        case unread
        case known(Freeze?)
    }

    /// A longer reason is cut, because it is repeated in every refusal and a freeze must never be refused.
    private static let longestReason = 1_000

    private let store: any Store
    private let knowledge = Mutex(Knowledge.unread)

    package init(store: any Store) {
        self.store = store
    }

    /// The freeze that holds, if one does.
    package func current() async throws -> Freeze? {
        if case .unread = self.knowledge.withLock({ $0 }) {
            let stored = try await self.store.value(for: StateKeys.freeze)
            self.knowledge.withLock { knowledge in
                // One that was kept meanwhile is newer.
                if case .unread = knowledge {
                    knowledge = .known(stored)
                }
            }
        }
        return self.known
    }

    /// The same for whoever cannot wait, once ``current()`` has been asked.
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
            let reason = because.prefix(Self.longestReason).printable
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

    /// Makes a freeze, or its end, durable; it holds from then on.
    func keep(_ freeze: Freeze?) async throws {
        try await self.store.set(StateKeys.freeze, to: freeze)
        self.knowledge.withLock { $0 = .known(freeze) }
    }
}
