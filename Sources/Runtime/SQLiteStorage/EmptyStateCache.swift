// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// States in which no run of the store is, as its one engine knows: whether a run has left something in doubt is asked before each begins, and to
/// look through thousands of runs for none takes longer than all the rest.
final class EmptyStateCache: Sendable {
    private struct State {
        var absent: Set<String> = []
        var changes = 0
    }

    private let state = Mutex(State())

    func contains(_ name: String) -> Bool {
        self.state.withLock { $0.absent.contains(name) }
    }

    var changes: Int {
        self.state.withLock { $0.changes }
    }

    /// No run was found in it, and since then none was brought into any.
    func add(_ name: String, since changes: Int) {
        self.state.withLock { state in
            if state.changes == changes {
                state.absent.insert(name)
            }
        }
    }

    /// Called before a run is brought into a state, and again once that is durable: who read in between may have read either.
    func remove(_ name: String?) {
        self.state.withLock { state in
            if let name {
                state.changes += 1
                state.absent.remove(name)
            }
        }
    }
}
