// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SecretMasking

extension RunDriver.Dependencies {
    /// Sends the action with its secrets substituted, and masks them in the result.
    func execute(
        _ act: Action,
        in inventory: Inventory,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        var report = await self.send(act, in: inventory, onOutput: onOutput)
        report.fingerprints = self.secrets.fingerprints(of: act)
        return report
    }

    private func send(
        _ act: Action,
        in inventory: Inventory,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        let revealed: Action
        do {
            revealed = try self.secrets.reveal(act)
        } catch {
            return CommandReport(.notSent(reason: error.message))
        }
        if act.makesSecret {
            return await self.makeSecret(with: revealed, on: act.node(in: inventory), isInquiry: false)
        }
        if case .request = act.command {
            return self.secrets.mask(response: await self.requests.send(revealed)).bounded(to: act.outputLimit)
        }
        let live = LiveOutput()
        let report = await self.masking(outputOf: act) { output in
            await self.commands.run(revealed, on: act.node(in: inventory), onOutput: output)
        } onOutput: { output in
            if let text = output.isRecent ? output.text : live.admit(output.text) {
                onOutput(CommandOutput(effect: act.effect, isError: output.isError, text: text))
            }
        }
        return self.secrets.mask(report).bounded(to: act.outputLimit)
    }

    /// Waits for a command, and meanwhile masks its output, keeps the newest and passes it on.
    private func masking(
        outputOf act: Action,
        during wait: (@escaping @Sendable (CommandOutput) -> Void) async -> CommandReport,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        let mask = self.secrets.streamMask()
        @Sendable func show(_ text: String, isError: Bool, isRecent: Bool = false) {
            guard !text.isEmpty, !self.secrets.hasLoss else {
                return
            }
            self.recentOutput.append(text, of: act, isError: isError)
            var output = CommandOutput(effect: act.effect, isError: isError, text: text)
            output.isRecent = isRecent
            onOutput(output)
        }
        @Sendable func finishStreams(isCut: Bool) {
            for isError in [false, true] {
                show(mask.finish(isError: isError, isCut: isCut), isError: isError)
            }
        }
        let report = await wait { output in
            if output.followsCut {
                finishStreams(isCut: true)
            }
            show(mask.pass(output.text, isError: output.isError), isError: output.isError, isRecent: output.isRecent)
        }
        finishStreams(isCut: report.mayBeKilled)
        return report
    }

    func inquire(_ act: Action, in inventory: Inventory) async -> CommandReport {
        var revealed = act
        do {
            revealed = try self.secrets.reveal(act)
        } catch {
            // A receipt can be read without the lost secret, but a request would have to be sent again.
            guard self.secrets.hasLoss, !act.isRequest else {
                return CommandReport(.inDoubt(reason: error.message))
            }
            revealed.holdsSecrets = !act.makesSecret
        }
        if act.makesSecret {
            return await self.makeSecret(with: revealed, on: act.node(in: inventory), isInquiry: true)
        }
        if case .request = act.command {
            return self.secrets.mask(response: await self.requests.inquire(revealed)).bounded(to: act.outputLimit)
        }
        // A terminal may have shown part of the output already, so it gets only the last lines, with the result.
        var report = await self.masking(outputOf: act) { output in
            await self.commands.inquire(revealed, on: act.node(in: inventory), onOutput: output)
        } onOutput: { _ in
        }
        if revealed.holdsSecrets, case .exited = report.ending, report.standardOutput.isEmpty,
            report.standardError.isEmpty
        {
            // The receipt drops the output once it is read, which may have happened before the restart.
            report.isOutputCut = true
        }
        return self.secrets.mask(report).bounded(to: act.outputLimit)
    }
}

extension CommandReport {
    /// Masks credentials in the stream that the reason of a failure quotes.
    ///
    /// The output of a successful command stays as it is, because later steps may use it.
    func maskingCause(of act: Action) -> CommandReport {
        guard case .exited(let status) = self.ending, !act.isDone(with: status) else {
            return self
        }
        var report = self
        report.replaceOutput(
            masked: self.standardError.isEmpty ? self.standardOutput.maskingCredentials : self.standardOutput,
            errors: self.standardError.maskingCredentials
        )
        return report
    }
}
