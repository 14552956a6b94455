// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// An open page that was sent without the store, as its marker has it.
struct PageRecord {
    private static let crash = "crash"

    /// Empty if version 0.4.0 or earlier has sent the page.
    let deployment: String
    /// A digest of the reason for an exit; empty for any other page.
    let cause: String
    let isCrash: Bool
    /// The channels that have not accepted it, which the next exit for this cause tries again.
    var missedChannels: [String] = []

    init(of exit: DaemonExit, deployment: String) {
        // Process ids, times and counts differ between the exits of one cause.
        let digest = ContentDigest(of: Array(exit.reason.filter { !$0.isNumber }.utf8))
        (self.deployment, self.cause, self.isCrash) = (deployment, String(digest.hexadecimal.prefix(8)), exit.isCrash)
    }

    init(text: String) {
        var words = text.split(separator: " ").map(String.init)[...]
        (self.deployment, self.cause) = (words.popFirst() ?? "", words.popFirst() ?? "")
        self.isCrash = words.popFirst() == Self.crash
        self.missedChannels = Array(words)
    }

    var text: String {
        ([self.deployment, self.cause, self.isCrash ? Self.crash : "error"] + self.missedChannels).joined(
            separator: " "
        )
    }
}
