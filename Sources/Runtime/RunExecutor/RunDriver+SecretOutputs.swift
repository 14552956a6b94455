// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
package import SecretMasking

/// Runs the steps that make a secret.
///
/// ```
///     printed ──▶ in the receipt ──▶ in the store, encrypted ──▶ removed from the receipt ──▶ *ended* record
/// ```
///
/// After a crash at any point, the inquiry finds the secret in the store or in the receipt. Nothing that the step prints
/// reaches the machine or an observer.
extension RunDriver.Dependencies {
    /// Sends an action whose secrets have been substituted, or finds its outcome after a restart.
    func makeSecret(with act: Action, on node: Node?, isInquiry: Bool) async -> CommandReport {
        func unsent(_ reason: String) -> CommandReport {
            CommandReport(isInquiry ? .inDoubt(reason: reason) : .notSent(reason: reason)).hidingOutput(
                of: act,
                given: [:]
            )
        }
        guard let keeper = self.keeper else {
            return unsent("this engine cannot keep secrets")
        }
        do {
            try await keeper.prepare()
        } catch {
            return unsent("its secret cannot be kept: \(error)")
        }
        var report: CommandReport
        if let kept = await keeper.outputs(of: act.effect) {
            report = self.secrets.hide(CommandReport(.exited(status: kept.status)), of: act, given: kept.texts.reveal())
        } else {
            let printed = await self.unmaskedReport(of: act, on: node, isInquiry: isInquiry)
            report = self.secrets.learn(from: printed, of: act)
            do {
                if let outputs = KeptOutputs(in: printed, of: act) {
                    try await keeper.keep(outputs)
                }
            } catch {
                let doubt = CommandReport(
                    .inDoubt(reason: "it has ended, but its secret could not be stored: \(error)")
                )
                return doubt.hidingOutput(of: act, given: [:])
            }
        }
        switch (act.command, report.ending) {
        // The receipt of a command that may still run is the only place where a later inquiry can find the secret.
        case (.request, _), (_, .notSent), (_, .inDoubt(_, mayStillRun: true)): break
        default:
            if await !keeper.removeOutput(of: act, on: node) {
                report.remark = "the output with its secret could not be removed from its receipt"
            }
        }
        return report
    }

    private func unmaskedReport(of act: Action, on node: Node?, isInquiry: Bool) async -> CommandReport {
        switch (act.command, isInquiry) {
        case (.request, false): return await self.requests.send(act)
        case (.request, true):
            // Without an idempotency key, a change that is repeated would make a second secret.
            var act = act
            act.repeating = act.effectClass.isMutating && act.repeating == .safe ? .never : act.repeating
            return await self.requests.inquire(act)
        case (_, false): return await self.commands.run(act, on: node) { _ in }
        case (_, true): return await self.commands.inquire(act, on: node)
        }
    }
}

extension RunSecrets {
    /// Adds the secrets that a step has made, and returns its report without the output.
    package func learn(from report: CommandReport, of act: Action) -> CommandReport {
        if let outputs = KeptOutputs(in: report, of: act) {
            self.add(outputs.secretTexts, of: act.effect)
        }
        return self.hide(report, of: act, given: report.declaredTexts(of: act))
    }

    fileprivate func hide(_ report: CommandReport, of act: Action, given texts: [String: String]) -> CommandReport {
        self.mask(report.hidingOutput(of: act, given: texts) { self.mask(.string($0)) != .string($0) })
    }
}

extension KeptOutputs {
    /// Returns `nil` if there is no secret; that of a failed command counts, because later output must mask it.
    fileprivate init?(in report: CommandReport, of act: Action) {
        let texts = report.declaredTexts(of: act)
        let secrets = act.hiddenOutputs.filter { $0.isSecret && !texts[$0.name, default: ""].isEmpty }.map(\.name)
        guard case .exited(let status) = report.ending, !secrets.isEmpty, HiddenOutput.admits(texts) else {
            return nil
        }
        self.init(of: act.effect, status: status, texts: Secret(texts), secrets: secrets)
    }
}
