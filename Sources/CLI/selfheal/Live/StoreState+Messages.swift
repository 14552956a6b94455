// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunExecutor
import RunStorage
import SelfhealEngine

extension StoreState {
    /// Prints the active freezes to standard error.
    func printFreezeNotice() async {
        for notice in await self.freezeNotices() {
            Terminal.printMessage(notice)
        }
    }

    /// Describes the engine that owns the store and what the user can do about it.
    func holder() async -> String {
        guard self.engine != nil else {
            return "that engine has exited in the meantime; try again"
        }
        if self.isHeldByDaemon {
            return "that engine is 'selfheal serve', which resumes every run automatically; 'selfheal runs' lists them"
        }
        let runs = await self.read { try await $0.runs(.unfinished) } ?? []
        guard let run = runs.last else {
            return "wait until that engine has exited"
        }
        let gate =
            run.state == RunState.waitingForApproval.rawValue
            ? ", which is waiting for approval (see 'selfheal show \(run.id)')" : ""
        return "that engine is executing run \(run.id) of '\(run.runbook)'\(gate); wait for it, or stop it with "
            + "'selfheal cancel \(run.id)'"
    }
}
