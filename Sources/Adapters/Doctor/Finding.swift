// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The result grade of a check.
package enum Grade: String, Hashable, Sendable, Comparable, CaseIterable {
    case fine
    /// Informational; no action is needed.
    case note
    /// The check could not determine the state.
    case unknown
    /// Action is needed.
    case wrong

    package static func < (left: Grade, right: Grade) -> Bool {
        self.allCases.firstIndex(of: left) ?? 0 < self.allCases.firstIndex(of: right) ?? 0
    }
}

/// The result of one check, with a description and a suggested fix.
package struct Finding: Hashable, Sendable {
    /// A host, a library, a channel, or the store.
    package var subject: String
    package var grade: Grade
    package var detail: String
    package var remedy: String?
    /// The part of `detail` that is the same for all subjects with this problem; `nil` if that is all of it.
    package var topic: String?
    /// The runbooks that it affects.
    package var runbooks: Set<String> = []
    /// The line that the subject's sudoers file lacks.
    package var sudoers: String?
    /// A shell command that fixes it, for root on the subject's host.
    package var command: String?

    package init(_ subject: String, _ grade: Grade, _ detail: String, remedy: String? = nil) {
        self.subject = subject
        self.grade = grade
        self.detail = detail
        self.remedy = remedy
    }

    /// Returns the command that creates a user's private directory, or `nil` if a name would need quotes.
    package static func command(creating path: String, for user: String) -> String? {
        let isPlain = (user + path).allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-@".contains($0)) }
        return isPlain && path.hasPrefix("/") ? "install -d -m 700 -o \(user) \(path)" : nil
    }

    /// Creates a finding from an error message of the form `problem; fix`.
    package init(_ subject: String, _ grade: Grade, message: String) {
        guard let end = message.firstIndex(of: ";") else {
            self.init(subject, grade, message)
            return
        }
        let remedy = message[message.index(after: end)...].drop { $0 == " " }
        self.init(subject, grade, String(message[..<end]), remedy: remedy.isEmpty ? nil : String(remedy))
    }
}
