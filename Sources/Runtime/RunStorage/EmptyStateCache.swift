// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Caches the states that no run in the store has.
///
/// The engine checks for runs in doubt before each start, and scanning thousands of runs for none would dominate that
/// cost.
package final class EmptyStateCache: Sendable {
    private struct State {
        var absent: Set<String> = []
        var changes = 0
    }

    private let state = Mutex(State())

    package init() {}

    func contains(_ name: String) -> Bool {
        self.state.withLock { $0.absent.contains(name) }
    }

    var changes: Int {
        self.state.withLock { $0.changes }
    }

    /// Records that no run has this state, unless a state has changed since the query.
    func add(_ name: String, since changes: Int) {
        self.state.withLock { state in
            if state.changes == changes {
                state.absent.insert(name)
            }
        }
    }

    /// Invalidates a state.
    ///
    /// Call it before a run enters the state and again once that is durable, because a read in between may see either.
    func remove(_ name: String?) {
        self.state.withLock { state in
            if let name {
                state.changes += 1
                state.absent.remove(name)
            }
        }
    }
}
