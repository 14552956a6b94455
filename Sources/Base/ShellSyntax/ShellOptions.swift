// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The options that decide whether a shell goes on after a mistake.
package struct ShellOptions: Hashable, Sendable {
    /// The option `-e`.
    package var stopsAtError = false
    /// The option `-u`.
    package var stopsAtUnsetVariable = false
    /// The option `-o pipefail`.
    package var failsWithPipe = false
    /// The option `-n`, with which the shell only checks the syntax.
    var runsNothing = false

    /// The options of an inline script without `#!`.
    package static let strict = ShellOptions(stopsAtError: true, stopsAtUnsetVariable: true)
    /// The options of a shell that is given none.
    package static let plain = ShellOptions()

    /// Applies a command, if it is `set`.
    package mutating func apply(_ command: ShellCommand) {
        if command.words.first?.text == "set" {
            self.apply(command.words.dropFirst())
        }
    }

    /// Applies the options of `set` or of a shell, and returns their letters and the operands.
    @discardableResult
    mutating func apply(_ arguments: ArraySlice<ShellWord>) -> (letters: String, operands: ArraySlice<ShellWord>) {
        var (letters, rest) = ("", arguments)
        while let word = rest.first?.text, word.hasPrefix("-") || word.hasPrefix("+") {
            rest.removeFirst()
            if word == "--" || word == "-" {
                break
            } else if word.hasPrefix("--") {
                rest = rest.dropFirst(word == "--rcfile" || word == "--init-file" ? 1 : 0)
                continue
            }
            letters += word.dropFirst()
            for letter in word.dropFirst() {
                switch letter == "o" || letter == "O" ? rest.popFirst()?.text : String(letter) {
                case "e", "errexit": self.stopsAtError = word.hasPrefix("-")
                case "u", "nounset": self.stopsAtUnsetVariable = word.hasPrefix("-")
                case "n", "noexec": self.runsNothing = word.hasPrefix("-")
                case "pipefail": self.failsWithPipe = word.hasPrefix("-")
                default: break
                }
            }
        }
        return (letters, rest)
    }
}
