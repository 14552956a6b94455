// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
package import RunStorage
import Synchronization

/// Keeps a freeze in the store, where it outlives every engine.
///
/// Whoever holds the store alone writes there, so what was read once stays true until it is changed here.
package final class FreezeStore: Sendable {
    private enum Knowledge {
        case unread
        case known(Freeze?)
    }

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

    /// Makes a freeze, or its end, durable; it holds from then on.
    func keep(_ freeze: Freeze?) async throws {
        try await self.store.set(StateKeys.freeze, to: freeze)
        self.knowledge.withLock { $0 = .known(freeze) }
    }
}
