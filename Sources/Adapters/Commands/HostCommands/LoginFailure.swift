// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import RunVocabulary

/// A login that ended without running the program that was sent to it.
struct LoginFailure {
    /// The number of bytes that are quoted from the end of each stream.
    private static let quotedBytes = 400
    /// Parts of the messages of sudo, and of a shell that cannot find it.
    private static let sudoPhrases = ["sudo:", "sudo-rs:", "sudoers", "run sudo", "'sudo'", ": sudo", "not allowed to"]

    let status: Int32?
    let output: [UInt8]
    let errors: [UInt8]

    /// The refusal of sudo, in its own words; `nil` if the place has no `become`, or the login did not get as far as sudo.
    ///
    /// sudo fails with status 1 and a message. A shell that cannot find it fails with 126 or 127.
    func refusalToBecome(at place: ReceiptCommandRunner.Place) -> String? {
        let words = Self.quote(self.errors)
        guard !place.store.become.isEmpty, let status = self.status, [1, 126, 127].contains(status),
            Self.sudoPhrases.contains(where: { words.contains($0) })
        else {
            return nil
        }
        return "sudo refused to run the command (\(place.name)): '\(words)'; \(Self.sudoAdvice(for: words))"
    }

    var description: String {
        let words = [self.output, self.errors].map(Self.quote).filter { !$0.isEmpty }.joined(separator: " ")
        let status = self.status.map { "status \($0)" } ?? "a signal"
        let advice =
            words.contains("expired") || words.contains("change your password")
            ? "renew the account's password, or turn off its expiry with 'chage'"
            : "the account needs a login shell that can start sh, and no ForceCommand"
        return "the login cannot run commands: it printed \(words.isEmpty ? "nothing" : "'\(words)'") "
            + "and ended with \(status); \(advice)"
    }

    private static func sudoAdvice(for words: String) -> String {
        if words.contains("expired") {
            "renew the account's password"
        } else if words.contains("incorrect password") || words.contains("try again") {
            "correct 'become.password'"
        } else if words.contains("a tty") {
            "turn off 'requiretty' for this account in sudoers"
        } else if words.lowercased().contains("not found") || words.contains("Unknown command") {
            "install sudo, or remove 'become'"
        } else if words.contains("is required") {
            "commands run through 'sh', so allow it in sudoers with NOPASSWD, or set 'become.password'"
        } else {
            "commands run through 'sh', so allow it in sudoers; a rule for the step's program is not enough"
        }
    }

    /// Returns the end of a stream on one line, without our own prompt.
    private static func quote(_ bytes: [UInt8]) -> String {
        let line = String(decoding: bytes, as: UTF8.self).replacing(Sudo.prompt, with: " ").plainLine
        return String(decoding: line.utf8.suffix(self.quotedBytes), as: UTF8.self)
    }
}
