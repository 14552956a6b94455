// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunPlan
import RunVocabulary

/// Removes the output from the report of a step that makes a secret.
extension CommandReport {
    /// Returns the texts of the action's declared outputs by name, or none if the output is incomplete.
    package func declaredTexts(of act: Action) -> [String: String] {
        guard self.incompleteness(ofErrors: false, "") == nil else {
            return [:]
        }
        let document = OutputDocument(self.standardOutput)
        var texts: [String: String] = [:]
        for output in act.hiddenOutputs {
            texts[output.name] = document[output.source]
        }
        // An adapter has masked its own credentials, and such a value is not what was printed.
        return self.masked == nil ? texts : texts.filter { !MaskedText.affects($0.value) }
    }

    /// Returns the report with a ``HiddenOutput`` in the place of all that was printed.
    ///
    /// Another output is kept only if all secrets are known, it has its type, and `hasSecret` finds none in it.
    package func hidingOutput(
        of act: Action,
        given texts: [String: String],
        hasSecret: (String) -> Bool = { _ in false }
    ) -> CommandReport {
        let secrets = act.hiddenOutputs.filter(\.isSecret)
        var problem: String?
        if let missing = secrets.first(where: { texts[$0.name, default: ""].isEmpty }) {
            problem = self.incompleteness(ofErrors: false, "its output") ?? "it gave no value for '\(missing.source)'"
        } else if !HiddenOutput.admits(texts) {
            problem = "its outputs have more than \(HiddenOutput.limit >> 10) KiB together"
        }
        let plain = act.hiddenOutputs.filter { output in
            guard problem == nil, !output.isSecret, let text = texts[output.name] else {
                return false
            }
            return output.type.fact(text) != nil && !hasSecret(text)
                && !secrets.contains { text.utf8.contains(texts[$0.name, default: ""].utf8) }
        }
        var report = self
        let isDetermined = !self.isAssumed && self.opaqueSource == nil
        report.hidden = HiddenOutput(
            of: act.effect,
            problem: problem,
            plain: isDetermined ? plain.text(giving: texts) : nil
        )
        // The engine itself words the error of a request that got no response.
        (report.standardOutput, report.standardError) = ("", act.isRequest ? self.standardError : "")
        (report.headers, report.nonUTF8, report.masked, report.printedBytes) = (nil, nil, nil, nil)
        report.isOutputCut = false
        return report
    }

    /// Hides the output of a simulated or assumed command, which makes every secret that its output does not mention.
    func assumingSecrets(of act: Action) -> CommandReport {
        guard act.makesSecret, self.hidden == nil else {
            return self
        }
        var texts = self.declaredTexts(of: act)
        if case .exited(let status) = self.ending, act.isDone(with: status) {
            texts.merge(act.hiddenOutputs.filter(\.isSecret).map { ($0.name, "<secret>") }) { given, _ in given }
        }
        return self.hidingOutput(of: act, given: texts)
    }
}
