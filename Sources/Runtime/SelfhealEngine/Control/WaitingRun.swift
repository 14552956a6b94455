// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
package import RunVocabulary

/// A stored run that its engine may resume at any moment.
///
/// A driver never reads its journal again, so an event that was written behind it would have no effect.
struct WaitingRun: ReachableRun {
    /// The run has a driver now, and the request must be repeated there.
    struct Resumed: Error {}

    let stored: StoredRun
    let engine: Engine

    func awaitsResume() async throws -> Bool {
        try await self.stored.awaitsResume()
    }

    var id: RunID {
        self.stored.id
    }

    func machine() async throws -> RunMachine {
        try await self.stored.machine()
    }

    func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) async throws -> Bool {
        try await self.engine.journalTurns.takingTurn(in: self.id) {
            guard self.engine.handle(of: self.id) == nil else {
                throw Resumed()
            }
            return try await self.stored.submit(event)
        }
    }
}

extension Engine {
    /// Passes a run to `body`, and does so once more if the run was resumed before `body` could submit its event.
    package func reaching<Value>(_ run: RunID, _ body: (any ReachableRun) async throws -> Value) async throws -> Value {
        do {
            return try await body(self.reach(run))
        } catch is WaitingRun.Resumed {
            return try await body(self.reach(run))
        }
    }
}
