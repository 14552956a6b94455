// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
import RunPlan
import RunPorts
package import RunVocabulary

extension RunDriver.Dependencies {
    /// Sends the action with its secrets substituted, and masks them in the result.
    func execute(
        _ act: Action,
        in inventory: Inventory,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        do throws(ConfiguredSecrets.Missing) {
            let (dependencies, act) = try self.resolvingReferences(in: act)
            return ConfiguredSecrets.withoutReferences(await dependencies.send(act, in: inventory, onOutput: onOutput))
        } catch {
            return CommandReport(.notSent(reason: error.message))
        }
    }

    func inquire(_ act: Action, in inventory: Inventory) async -> CommandReport {
        do throws(ConfiguredSecrets.Missing) {
            let (dependencies, act) = try self.resolvingReferences(in: act)
            return ConfiguredSecrets.withoutReferences(await dependencies.ask(about: act, in: inventory))
        } catch {
            return CommandReport(.inDoubt(reason: error.message))
        }
    }

    /// Returns the action with its configured secrets, and an environment that masks them in the reply.
    private func resolvingReferences(in act: Action) throws(ConfiguredSecrets.Missing) -> (Self, Action) {
        let (act, used) = try self.secrets.configured.reveal(act)
        var dependencies = self
        dependencies.secrets = self.secrets.masking(used)
        return (dependencies, act)
    }

    private func send(
        _ act: Action,
        in inventory: Inventory,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        switch self.secrets.reveal(act) {
        case .failure(let missing):
            return CommandReport(.notSent(reason: "the secret '\(missing.name)' is not available to this engine"))
        case .success(let revealed):
            if case .request = act.command {
                return self.secrets.mask(await self.requests.send(revealed)).bounded(to: act.outputLimit)
            }
            let mask = self.secrets.streamMask()
            let report = await self.commands.run(revealed, on: act.node(in: inventory)) { output in
                if output.followsCut {
                    mask.discardBufferedText()
                }
                let text = mask.pass(output.text, isError: output.isError)
                if !text.isEmpty {
                    onOutput(CommandOutput(effect: output.effect, isError: output.isError, text: text))
                }
            }
            for isError in [false, true] {
                let text = mask.finish(isError: isError, isInterrupted: report.isInterrupted)
                if !text.isEmpty {
                    onOutput(CommandOutput(effect: act.effect, isError: isError, text: text))
                }
            }
            return self.secrets.mask(report).bounded(to: act.outputLimit)
        }
    }

    private func ask(about act: Action, in inventory: Inventory) async -> CommandReport {
        guard case .success(let revealed) = self.secrets.reveal(act) else {
            return CommandReport(.inDoubt(reason: "the command used a secret that is not available to this engine"))
        }
        if case .request = act.command {
            return self.secrets.mask(await self.requests.inquire(revealed)).bounded(to: act.outputLimit)
        }
        let report = await self.commands.inquire(revealed, on: act.node(in: inventory))
        return self.secrets.mask(report).bounded(to: act.outputLimit)
    }
}

extension Notice {
    /// Creates the notice that approvers receive when a gate opens.
    package init(asking gate: Gate, of run: RunID) {
        self.init(
            id: NoticeID("\(run)-\(gate.step)-gate"),
            step: gate.step,
            channels: gate.channels,
            severity: .critical,
            message: """
                Approval needed (\(gate.needed) from \(gate.from.map(\.text).joined(separator: ", "))): \(gate.message)
                To approve: selfheal approve \(gate.approveArguments(in: run))
                To deny: selfheal deny \(gate.voteArguments(in: run))
                """
        )
    }
}
