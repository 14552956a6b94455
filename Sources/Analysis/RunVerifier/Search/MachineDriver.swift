// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore

/// The states of a search with the machine alone: what a step costs when nothing is looked up.
package struct MachineDriver: Sendable {
    private let explorer: Explorer

    package init(_ verification: Verification) {
        self.explorer = verification.explored()
    }

    /// Gives the machine every event of every state again, until it has taken at least so many.
    ///
    /// - Returns: how many it took, and how many different runs came of them.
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
        let world = self.worlds[state.world]
        var taken = 0
        for choice in self.choices where !choice.move.isOfTheWorld {
            var desk = self.desks[Int(state.desk)]
            let event = self.maker.event(for: choice.move, at: desk, world)
            guard (try? desk.handle(event, self.setting.properties)) != nil else {
                continue
            }
            runs.insert(self.setting.fingerprint(of: desk))
            taken += 1
        }
        return taken
    }
}
