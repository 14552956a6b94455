// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

extension Action {
    /// The summary on one line, with the start of a script and its variables.
    var brief: String {
        guard case .script = self.command, self.setting.file == nil else {
            return self.summary.abridged
        }
        return self.details.joined(separator: ", ")
    }

    /// Like ``brief``, for a list of many commands; a script of several lines is only counted.
    var listed: String {
        guard case .script(let text, _) = self.command, self.setting.file == nil,
            case let count = text.split(whereSeparator: \.isNewline).count, count > 1
        else {
            return self.brief
        }
        return (["a script of \(count) lines"] + self.details.dropFirst()).joined(separator: ", ")
    }

    /// The parts of the command, each short enough for a question.
    var details: [String] {
        let command: String =
            switch self.command {
            case .arguments(let words): words.map(ShellWords.quote).joined(separator: " ")
            case .script(let text, _) where self.setting.file == nil: text
            case .script, .request: self.summary
            }
        let variables = self.variables.map { variable in
            "\(self.setting.file != nil && variable == self.setting.input ? "content" : variable.name)=\(variable.value)"
        }
        let setting = [
            self.setting.become.map { "as \($0.user)" }, self.setting.directory.map { "in \($0)" },
            self.setting.toolSite?.summary,
        ]
        let file = self.setting.scriptFile?.details ?? []
        return ([command] + file + variables + setting.compactMap { $0 }).map(\.abridged)
    }

    /// The ``details`` with the origin of each secret output, in which alone two commands may differ.
    var comparedDetails: [String] {
        self.details + self.sentOutputs.map { "the secret \($0.text)" }
    }
}

extension RunContext {
    /// Describes an action for a later retry; an undo or a cleanup gets the place of the step that it reverses.
    func command(for act: Action, of step: StepMachine, report: CommandReport? = nil) -> EarlierWork.Command {
        var command = EarlierWork.Command(
            run: self.binding.run,
            place: self.place(of: step),
            target: act.target,
            summary: act.summary,
            digest: act.digest,
            effect: act.effectClass,
            state: .done,
            output: report.flatMap(EarlierWork.Output.init).flatMap { act.isDone(with: $0.status) ? $0 : nil }
        )
        let fingerprints = report?.fingerprints ?? [:]
        let secrets = act.secretNames.map { ($0, fingerprints[$0] ?? "") }
        command.secrets = secrets.isEmpty ? nil : Dictionary(secrets) { $1 }
        command.details = act.comparedDetails
        command.service = step.planned.service
        command.stopsNode = act.target != nil && act.effectOnNode(in: self.inventory) == .stops ? true : nil
        command.hasRunID = act.texts.contains { $0.contains(self.idInExpressions.text) } ? true : nil
        if let file = act.setting.file, file.operation == .write {
            let content = act.setting.input?.value ?? ""
            command.file = EarlierWork.File(
                path: file.path,
                mode: file.mode,
                become: act.setting.become,
                checksum: file.hasSecret
                    ? fingerprints[Action.contentFingerprint] ?? "" : ContentDigest(of: content.utf8).hexadecimal,
                hasSecret: file.hasSecret
            )
        }
        return command
    }

    /// The value of `run.id`; a retry keeps the earlier one if skipped work has named something after it.
    var idInExpressions: RunID {
        self.progress?.runID ?? self.binding.run
    }
}

extension EarlierWork.Command {
    func difference(to other: Self) -> String {
        String.difference(from: self.details ?? [self.summary], to: other.details ?? [other.summary])
    }
}

extension String {
    /// Shows the parts in which two commands differ.
    static func difference(from old: [String], to new: [String]) -> String {
        let texts = [old.filter { !new.contains($0) }, new.filter { !old.contains($0) }].map {
            $0.isEmpty ? "nothing" : "\"\($0.joined(separator: ", "))\""
        }
        return "\(texts[0]) then, \(texts[1]) now"
    }
}

extension EarlierWork.Output {
    init?(_ report: CommandReport) {
        guard case .exited(let status) = report.ending else {
            return nil
        }
        self.init(
            status: status,
            standardOutput: report.standardOutput,
            standardError: report.standardError,
            isCut: report.isOutputCut,
            headers: report.headers
        )
        self.nonUTF8 = report.nonUTF8
        self.masked = report.masked
        self.hidden = report.hidden
    }
}

extension CommandReport {
    /// Creates the report of a skipped command; an output that was not kept is unknown to expressions.
    init(_ output: EarlierWork.Output?, successStatus: Int) {
        self.init(
            .exited(status: output?.status ?? successStatus),
            standardOutput: output?.standardOutput ?? "",
            standardError: output?.standardError ?? "",
            isOutputCut: output?.isCut ?? true,
            headers: output?.headers
        )
        self.nonUTF8 = output?.nonUTF8
        self.masked = output?.masked
        self.hidden = output?.hidden
    }
}
