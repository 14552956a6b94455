// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor

/// The result of trying one need.
enum Verdict: Hashable, Sendable {
    struct Flaw: Hashable, Sendable {
        var grade = Grade.wrong
        /// It quotes no output, so it is the same for all nodes with this flaw, and in every check.
        var summary: String
        /// The host's own words.
        var cause = ""
        var remedy: String?
        var sudoers: String?
        var command: String?
    }

    case passed
    case flawed(Flaw)
    /// The check was prevented, and may be possible later. The text follows "because".
    case untried(String)

    var isFailure: Bool {
        if case .flawed(let flaw) = self { flaw.grade == .wrong } else { false }
    }

    var isUntried: Bool {
        if case .untried = self { true } else { false }
    }
}
