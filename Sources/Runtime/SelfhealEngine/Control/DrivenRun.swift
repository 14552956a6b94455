// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunExecutor
import RunStorage
import RunVocabulary

/// A run that this engine drives.
struct DrivenRun: ReachableRun {
    let handle: RunDriver.Handle
    let store: any Store
    let locks: LockManager
    let monitor: (any AttachedMonitor)?

    var id: RunID {
        self.handle.run
    }

    func machine() async throws -> RunMachine {
        guard let machine = await self.handle.snapshot() else {
            throw EngineError("run \(self.id) has just stopped; try again")
        }
        return machine
    }

    func submit(_ event: @escaping @Sendable (Instant) -> RunEvent) async throws -> Bool {
        await self.handle.submit(event)
    }

    func awaitsResume() async throws -> Bool {
        try await self.store.awaitsResume(self.id)
    }

    func prepareToBegin() async throws -> String? {
        if let obstacle = await self.monitor?.admit(self.id) {
            return obstacle
        }
        return try await self.locks.begin(self.id)
    }
}
