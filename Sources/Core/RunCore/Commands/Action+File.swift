// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

extension Action {
    /// The part of a `file` step's command that people see instead of its script.
    package struct File: Hashable, Sendable {
        package let operation: FileOperation
        package let path: String
        /// `nil` if the step sets none.
        package let mode: String?
        package let owner: String?
        package let group: String?
        /// The shell command that must accept the new content.
        package let validation: String?
        /// The name under which the host keeps the previous version.
        var copy = ""
        /// Whether the content has a secret, as a parameter or as a value of the configuration.
        package fileprivate(set) var hasSecret = false

        /// Returns `nil` for any other command.
        init?(_ operation: FileOperation?, _ command: Command) {
            guard let operation, case .script(_, let variables) = command else {
                return nil
            }
            self.operation = operation
            func value(_ name: String) -> String? {
                variables.first { $0.name == name }?.value
            }
            self.path = value(FileOperation.Variable.path) ?? ""
            self.mode = value(FileOperation.Variable.mode)
            self.owner = value(FileOperation.Variable.owner)
            self.group = value(FileOperation.Variable.group)
            self.validation = value(FileOperation.Variable.validation)
        }

        /// A text such as `write /etc/app.conf`.
        package var summary: String {
            "\(self.operation.rawValue) \(self.path)"
        }
    }

    /// The variables that a file's script gets when it is sent, after secrets have been inserted into the content.
    ///
    /// They are not a part of the command's digest, because a retry must recognize the command of an earlier run.
    package var fileVariables: [Variable] {
        guard let file = self.setting.file else {
            return []
        }
        return [
            Variable(name: FileOperation.Variable.copy, value: file.copy),
            Variable(name: FileOperation.Variable.size, value: String(self.setting.input?.value.utf8.count ?? 0)),
            Variable(name: FileOperation.Variable.newMode, value: file.hasSecret ? "600" : "644"),
            // A user with a directory for receipts may have no home directory.
            Variable(
                name: FileOperation.Variable.copies,
                value: self.setting.become?.receipts.map { "\($0)/.files" } ?? ""
            ),
        ] + (file.mode == nil ? [Variable(name: FileOperation.Variable.mode, value: "")] : [])
    }
}

extension Action.Setting {
    /// Returns the setting with the file that the step's command changes, if there is one.
    func withFile(
        of step: StepMachine,
        _ command: Action.Command,
        on target: NodeName?,
        _ context: RunContext
    ) -> Self {
        guard var file = Action.File(step.planned.state.action.file, command) else {
            return self
        }
        file.copy = context.copyName(for: file.operation, at: step.key, on: target)
        file.hasSecret = self.input.map { !$0.pieces.isEmpty || ReferenceText.occurs(in: $0.value) } ?? false
        var setting = self
        setting.file = file
        return setting
    }
}

extension RunContext {
    /// Returns the name of the saved copy, which all attempts of a write share with each other and with the undo.
    fileprivate func copyName(for operation: FileOperation, at key: StepKey, on target: NodeName?) -> String {
        var parts = key.text.split(separator: "/").dropFirst(operation == .restore ? 1 : 0)
        if let last = parts.last, let retry = last.firstRange(of: "#retry") {
            parts[parts.endIndex - 1] = last[..<retry.lowerBound]
        }
        let write = StepKey(parts.joined(separator: "/"))
        // A retry that skipped the write undoes it with the copy of the run that sent it.
        let sent = self.work?.value.entries.last { $0.key == write && $0.command.target == target }?.command
        let skipped = operation == .restore && sent?.run != self.binding.run ? sent : nil
        // A retry that repeats the write compares with that copy too, so that `changed` still leads to a reload.
        let repeated = self.progress == nil ? nil : self.work?.value.earlierCommand(of: write, on: target)
        let lines = (skipped ?? repeated)?.output?.standardOutput.split(separator: "\n")
        if let line = lines?.last(where: { $0.hasPrefix("copy=") }) {
            return String(line.dropFirst("copy=".count))
        }
        return EffectID(run: self.binding.run, step: write, target: target, attempt: 0).text
    }
}
