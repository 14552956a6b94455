// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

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
        let parts = key.parts.dropFirst(operation == .restore ? 1 : 0)
        let write = StepKey(parts.dropLast() + parts.suffix(1).map(\.firstAttempt))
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
