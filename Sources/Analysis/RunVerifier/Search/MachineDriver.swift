// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore

/// Replays a search's states on the machine alone, to measure the cost of a step without caching.
package struct MachineDriver: Sendable {
    private let explorer: Explorer

    package init(_ verification: Verification) {
        self.explorer = verification.explored()
    }

    /// Replays every event of every state until at least `steps` steps have been taken.
    ///
    /// - Returns: The number of steps, and the number of distinct resulting run states.
    package func drive(atLeast steps: Int) -> (steps: Int, runs: Int) {
        var taken = 0
        var runs: Set<StateFingerprint> = []
        while taken < steps {
            let before = taken
            for var part in self.explorer.parts {
                for index in 0..<part.store.count where taken < steps {
                    taken += part.drive(index, &runs)
                }
            }
            guard taken > before else {
                break
            }
        }
        return (taken, runs.count)
    }
}

extension SearchShard {
    fileprivate mutating func drive(_ index: Int, _ runs: inout Set<StateFingerprint>) -> Int {
        let state = self.store.key(at: index)
        self.fill(from: state, self.store.price(at: index))
        let clusterState = self.clusterStates[state.clusterState]
        var taken = 0
        for choice in self.choices where !choice.move.isClusterEvent {
            var runState = self.runStates[Int(state.runState)]
            let event = self.maker.event(for: choice.move, at: runState, clusterState)
            guard (try? runState.handle(event, self.setting.properties)) != nil else {
                continue
            }
            runs.insert(self.setting.fingerprint(of: runState))
            taken += 1
        }
        return taken
    }
}
