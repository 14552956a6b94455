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
        package var copy = ""
        /// Whether the content has a secret, as a parameter or as a value of the configuration.
        package var hasSecret = false

        /// Returns `nil` for any other command.
        package init?(_ operation: FileOperation?, _ command: Command) {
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
