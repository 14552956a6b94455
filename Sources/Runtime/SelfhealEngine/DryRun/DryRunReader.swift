// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunVocabulary
import SecretMasking

/// Sends the actions that a dry run may execute because they only read.
struct DryRunReader {
    let requests: any RequestRunner
    /// `nil` unless the operator has allowed commands and all reading requests.
    let commands: (any CommandRunner)?
    let inventory: Inventory
    let secrets: RunSecrets

    /// Whether the action only reads, and needs nothing that a dry run lacks: a value, a secret parameter or the engine.
    func canSend(_ act: Action) -> Bool {
        guard !act.effectClass.isMutating, !act.hasPlaceholder, (try? self.secrets.reveal(act)) != nil else {
            return false
        }
        if case .arguments(let words) = act.command, act.target == nil {
            return !words.starts(with: FailoverCommand.prefix)
        }
        return act.node(in: self.inventory).map { $0.ssh != nil && $0.pod == nil } ?? true
    }

    /// Returns the result, or `nil` if the operator has not allowed the action.
    ///
    /// A request that declares `effect: reads` is always sent. GET and HEAD have that effect by default, so they
    /// are sent only if their `state` shows that the author wrote it.
    func send(_ act: Action, of state: PlanState?) async -> CommandReport? {
        guard self.canSend(act), var revealed = try? self.secrets.reveal(act) else {
            return nil
        }
        if case .request(let request) = act.command {
            let isDeclared =
                if case .request(let written)? = state?.action { written.knownEffect == .reads } else { false }
            guard self.commands != nil || isDeclared || !["GET", "HEAD"].contains(request.method) else {
                return nil
            }
            let response = await self.requests.send(revealed)
            return act.makesSecret
                ? self.secrets.learn(from: response, of: act)
                : self.secrets.mask(response: response).bounded(to: act.outputLimit)
        }
        // Such a command leaves no receipt on its host.
        revealed.repeating = .never
        let report = await self.commands?.run(revealed, on: act.node(in: self.inventory)) { _ in }
        return report.map {
            act.makesSecret ? self.secrets.learn(from: $0, of: act) : self.secrets.mask($0).bounded(to: act.outputLimit)
        }
    }
}

extension CommandReport {
    /// Describes the failure of a read with its last line of output, or returns `nil` if it has succeeded.
    func failure(of act: Action) -> String? {
        let output = self.standardError.isEmpty ? self.standardOutput : self.standardError
        let line = output.plainOutput.split(separator: "\n").last.map { " (\($0))" } ?? ""
        switch self.ending {
        case .exited(let status): return act.isDone(with: status) ? nil : "it fails now with status \(status)\(line)"
        case .notSent(let reason), .inDoubt(let reason, _): return "it cannot run now: \(reason)"
        case .timedOut, .signalled, .stopped: return "it does not end now\(line)"
        }
    }
}
