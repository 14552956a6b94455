// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import LiveProbes
import RunCore
import RunPlan
import RunPorts
import RunStorage
import RunVocabulary

/// Checks the failover lock before each change of a run that has taken it.
struct FailoverLock: Sendable {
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

    func site(timeout: Milliseconds) throws(FailoverProblem) -> FailoverSite {
        try FailoverSite(self.runner, in: self.binding.inventory, timeout: timeout)
    }

    /// Returns the report of a change that must not be sent.
    func refusal(of act: Action) async -> CommandReport? {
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

/// Performs the local `selfheal failover` commands in the engine, and sends all other changes only under the lock.
///
/// The operations need the store and the endpoints' credentials, which a process would not have. They leave no receipt,
/// because each finds out by itself whether it has already been done.
struct FailoverCommands: CommandRunner {
    let base: any CommandRunner
    let lock: FailoverLock?

    func run(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        if let report = await self.perform(act) {
            let (output, error) = (report.standardOutput, report.standardError)
            onOutput(CommandOutput(effect: act.effect, isError: output.isEmpty, text: output + error))
            return report
        }
        if let refusal = await self.lock?.refusal(of: act) {
            return refusal
        }
        return await self.base.run(act, on: node, onOutput: onOutput)
    }

    func inquire(_ act: Action, on node: Node?) async -> CommandReport {
        if let report = await self.perform(act) {
            return report
        }
        return await self.base.inquire(act, on: node)
    }

    func stop(_ effect: EffectID) async {
        await self.base.stop(effect)
    }

    /// Returns `nil` for any other command.
    private func perform(_ act: Action) async -> CommandReport? {
        guard let lock = self.lock, act.target == nil, case .arguments(let words) = act.command,
            words.starts(with: FailoverCommand.prefix)
        else {
            return nil
        }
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

/// Sends the requests that change something only under the failover lock.
struct FailoverRequests: RequestRunner {
    let base: any RequestRunner
    let lock: FailoverLock?

    func send(_ act: Action) async -> CommandReport {
        if let refusal = await self.lock?.refusal(of: act) {
            return refusal
        }
        return await self.base.send(act)
    }

    /// Inquiring about a repeatable request sends it again.
    func inquire(_ act: Action) async -> CommandReport {
        if act.repeating != .never, let refusal = await self.lock?.refusal(of: act) {
            return refusal
        }
        return await self.base.inquire(act)
    }

    func stop(_ effect: EffectID) async -> Bool {
        await self.base.stop(effect)
    }
}
