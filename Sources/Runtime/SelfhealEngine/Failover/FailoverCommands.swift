// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import LiveProbes
import RunActions
import RunPlan
import RunPorts
import RunStorage
import RunVocabulary

/// Checks the failover lock before each change of a run that has taken it.
struct FailoverLock: ActionStage {
    let binding: RunBinding
    let runner: LiveProbeRunner
    let store: any Store

    private static let timeout = Milliseconds.seconds(10)

    /// Returns `nil` for a plan that never takes the lock.
    init?(of binding: RunBinding, runner: LiveProbeRunner, store: any Store) {
        let isUsed = binding.plan.states.contains { _, state in
            guard case .run(let action) = state.action, case .command(let words) = action.command else { return false }
            return words.map(\.text).starts(with: FailoverCommand.prefix)
        }
        guard isUsed else { return nil }
        (self.binding, self.runner, self.store) = (binding, runner, store)
    }

    var key: StateKey<String> { StateKeys.failoverLock(of: self.binding.run) }

    var wasTaken: Bool {
        get async { (try? await self.store.value(for: self.key)) != nil }
    }

    func site(timeout: Milliseconds) throws(FailoverProblem) -> FailoverSite {
        try FailoverSite(self.runner, in: self.binding.inventory, timeout: timeout)
    }

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        if call.maySend, let refusal = await self.refusal(of: call.act) {
            return refusal
        }
        return await next(call)
    }

    /// Returns the report of a change that must not be sent.
    private func refusal(of act: Action) async -> CommandReport? {
        guard act.effectClass.isMutating else { return nil }
        do {
            if try await self.store.value(for: self.key) != nil || self.binding.failoverLockHolder != self.binding.run {
                try await self.site(timeout: Self.timeout).checkLock()
            }
            return nil
        } catch {
            return CommandReport(
                .notSent(reason: (error as? FailoverProblem)?.message ?? EngineError(describing: error).message)
            )
        }
    }
}

/// Performs the local `selfheal failover` commands in the engine.
///
/// The operations need the store and the endpoints' credentials, which a process would not have. They leave no receipt,
/// because each finds out by itself whether it has already been done.
struct FailoverCommands: ActionStage {
    let lock: FailoverLock

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        let report = await self.execute(call.act)
        let (output, error) = (report.standardOutput, report.standardError)
        call.onOutput(CommandOutput(effect: call.act.effect, isError: output.isEmpty, text: output + error))
        return report
    }

    private func execute(_ act: Action) async -> CommandReport {
        let lock = self.lock
        let words: [String] = if case .arguments(let words) = act.command { words } else { [] }
        guard let command = FailoverCommand(Array(words.dropFirst(FailoverCommand.prefix.count))) else {
            return CommandReport(.notSent(reason: "'selfheal failover' takes one of: \(FailoverCommand.usage)"))
        }
        do {
            let lines = try await lock.site(timeout: act.timeout).perform(command)
            if case .lock = command {
                try await lock.store.set(lock.key, to: "held")
            } else if command == .unlock {
                try await lock.store.set(lock.key, to: nil)
            }
            return CommandReport(.exited(status: 0), standardOutput: lines.map { "\($0)\n" }.joined())
        } catch {
            let reason = (error as? FailoverProblem)?.message ?? EngineError(describing: error).message
            return CommandReport(.exited(status: 1), standardError: "\(reason)\n")
        }
    }
}
