// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunPorts
import RunVocabulary

/// Sends commands through the guard rails.
struct GuardedCommands: CommandRunner {
    let base: any CommandRunner
    let guardRails: AdmissionGuard

    func run(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        await self.guardRails.send(act) { await self.base.run(act, on: node, onOutput: onOutput) }
    }

    func inquire(_ act: Action, on node: Node?) async -> CommandReport {
        await self.base.inquire(act, on: node)
    }

    func stop(_ effect: EffectID) async {
        await self.base.stop(effect)
    }
}

/// Sends requests through the guard rails.
struct GuardedRequests: RequestRunner {
    let base: any RequestRunner
    let guardRails: AdmissionGuard

    func send(_ act: Action) async -> CommandReport {
        await self.guardRails.send(act) { await self.base.send(act) }
    }

    /// Inquiring about a request resends it, possibly for the first time, so the guard rails apply.
    func inquire(_ act: Action) async -> CommandReport {
        guard act.repeating != .never else {
            return await self.base.inquire(act)
        }
        let report = await self.guardRails.send(act) { await self.base.inquire(act) }
        guard case .notSent(let reason) = report.ending else {
            return report
        }
        return CommandReport(
            .inDoubt(reason: "the engine stopped while sending it, and it is not sent again: \(reason)")
        )
    }

    func stop(_ effect: EffectID) async -> Bool {
        await self.base.stop(effect)
    }
}
