// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The work of a `file` step or of its implied undo.
///
/// Both are `run` actions with a fixed script, so receipts, guard rails and retries apply to them as to any command.
package enum FileOperation: String, Hashable, Sendable, Codable {
    case write = "write"
    case restore = "restore"

    /// The environment variables of the scripts.
    package enum Variable {
        package static let path = "FILE_PATH"
        /// The mode that the step sets, or an empty text if it sets none.
        package static let mode = "FILE_MODE"
        /// These three are set only if the step has the key.
        package static let owner = "FILE_OWNER"
        package static let group = "FILE_GROUP"
        package static let validation = "FILE_VALIDATION"
        /// The mode of a new file if the step sets none.
        package static let newMode = "FILE_NEW_MODE"
        /// The number of bytes of the content.
        package static let size = "FILE_SIZE"
        /// The directory of all saved copies, or an empty text for the default.
        package static let copies = "FILE_COPIES"
        /// The name of the directory in it with the previous version.
        package static let copy = "FILE_COPY"
    }

    /// The output that says whether the content or the mode has changed.
    package static let changed = StepOutput(name: "changed", type: DeclaredType(.bool), source: "changed")

    /// The output of a write that has changed its file, which simulations assume.
    package static let changedText = "changed=true"

    /// The maximum length of a path, in bytes.
    private static let pathLimit = 4_000

    /// Returns the reason that a file step cannot have this path, or `nil`.
    package static func problem(withPath path: String) -> String? {
        let parts = path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        if path.utf8.first != UInt8(ascii: "/") {
            return "is not absolute"
        } else if path.utf8.count > self.pathLimit {
            return "is longer than \(self.pathLimit) bytes"
        } else if path.utf8.contains(where: { $0 < 0x20 }) {
            return "contains a control character"
        } else if parts.contains("..") {
            return "contains '..'"
        }
        return parts.last == "" || parts.last == "." ? "does not end with the name of a file" : nil
    }
}

extension PlanAction {
    /// `nil` unless it is a `file` step or its implied undo.
    package var file: FileOperation? {
        if case .run(let action) = self { action.file } else { nil }
    }
}
