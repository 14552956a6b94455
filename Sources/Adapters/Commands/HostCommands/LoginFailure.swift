// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts

/// A login that ended without running the program that was sent to it.
struct LoginFailure {
    private static let shownCharacters = 120
    private static let errorBytes = 500

    let status: Int32?
    let output: [UInt8]
    let errors: [UInt8]

    /// The refusal of sudo, in its own words; `nil` if the place has no `become`, or the login did not get as far as sudo.
    ///
    /// sudo fails with status 1 and a message. A shell that cannot find it fails with 126 or 127.
    func refusalToBecome(at place: ReceiptCommandRunner.Place) -> String? {
        guard let method = place.store.become.first, let status = self.status, [1, 126, 127].contains(status) else {
            return nil
        }
        let lines = String(decoding: self.errors.suffix(Self.errorBytes), as: UTF8.self)
            .split(whereSeparator: \.isNewline)
        // sudo reports the cause, and then that its plugin failed.
        let own = lines.filter { $0.hasPrefix("\(method):") }
        guard let words = own.last(where: { !$0.contains("error initializing") }) ?? lines.last else {
            return self.output.isEmpty ? Self.refusal(by: method, at: place, "exit status \(status)") : nil
        }
        return Self.refusal(by: method, at: place, Self.printable(words))
    }

    var description: String {
        let line = String(decoding: self.output + self.errors, as: UTF8.self).split(whereSeparator: \.isNewline).first
        let words = line.map { "'\(Self.printable($0.prefix(Self.shownCharacters)))'" } ?? "nothing"
        let status = self.status.map { "status \($0)" } ?? "a signal"
        return "the login cannot run commands: it printed \(words) and ended with \(status); give the account sh, "
            + "dash, bash or busybox as its login shell, and no ForceCommand"
    }

    private static func refusal(by method: String, at place: ReceiptCommandRunner.Place, _ words: String) -> String {
        "\(method) refused to run the command (\(place.name)): \(words); allow it in sudoers without a password or terminal"
    }

    private static func printable(_ text: Substring) -> String {
        String(text.map { $0.asciiValue ?? 32 < 32 ? "?" : $0 })
    }
}
