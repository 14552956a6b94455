// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The shell that runs a script.
package struct ShellInterpreter: Sendable {
    /// The program as it is written, such as `/bin/bash`.
    package let path: String
    package let options: ShellOptions

    package var name: String { ShellCall.program(self.path) }

    /// Returns the shell of a `#!` line, or else `sh` with the given options; `nil` for another language.
    package init?(of script: String, otherwise options: ShellOptions = .plain) {
        guard let line = Self.line(of: script) else {
            (self.path, self.options) = ("sh", options)
            return
        }
        let call = ShellCall(arguments: line.split { $0 == " " || $0 == "\t" }.map(String.init))
        guard let first = call.words.first, call.isShell else {
            return nil
        }
        var own = ShellOptions.plain
        own.apply(call.words.dropFirst())
        (self.path, self.options) = (first.text, own)
    }

    /// Whether a script begins with `#!`, after any blank lines.
    package static func isNamed(in script: String) -> Bool {
        self.line(of: script) != nil
    }

    private static func line(of script: String) -> Substring? {
        let text = script.drop(while: \.isWhitespace)
        return text.hasPrefix("#!") ? text.dropFirst(2).prefix { !$0.isNewline } : nil
    }
}
