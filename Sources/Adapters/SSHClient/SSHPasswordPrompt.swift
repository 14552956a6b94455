// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A password that a command may ask for on standard error before it reads its input, as `sudo -S` does.
///
/// The password is sent only in reply to the first prompt, and the input only after the ready marker. Neither can
/// therefore be taken for the other. A second prompt gets end of file.
package struct SSHPasswordPrompt: Sendable {
    let prompt: [UInt8]
    let readyMarker: [UInt8]
    let password: Secret<String>

    package init(prompt: String, readyMarker: String, password: Secret<String>) {
        self.prompt = Array(prompt.utf8)
        self.readyMarker = Array(readyMarker.utf8)
        self.password = password
    }
}

/// Follows a command's standard error until the command is ready for its input.
struct PasswordExchange {
    private let settings: SSHPasswordPrompt
    /// The latest bytes, because a marker may be split between packets.
    private var recent: [UInt8] = []
    private var promptCount = 0
    private(set) var isReady = false
    /// The number of bytes of the reply that were sent.
    var sent = 0

    init(_ settings: SSHPasswordPrompt) {
        self.settings = settings
    }

    var wasRefused: Bool { self.promptCount > 1 }

    /// The part of the reply that is due and was not sent yet.
    var unsentReply: ArraySlice<UInt8> {
        self.promptCount == 1 ? Array((self.settings.password.reveal() + "\n").utf8).dropFirst(self.sent) : []
    }

    mutating func receive(_ bytes: [UInt8]) {
        let (prompt, ready) = (self.settings.prompt, self.settings.readyMarker)
        for byte in bytes where !self.isReady {
            self.recent.append(byte)
            if self.recent.count > max(prompt.count, ready.count) {
                self.recent.removeFirst()
            }
            self.promptCount += self.recent.suffix(prompt.count).elementsEqual(prompt) ? 1 : 0
            self.isReady = self.recent.suffix(ready.count).elementsEqual(ready)
        }
    }
}
