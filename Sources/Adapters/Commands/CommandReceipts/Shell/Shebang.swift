// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The interpreter that a script's `#!` line names.
struct Shebang {
    /// The length of the line that every kernel reads.
    private static let kernelLimit = 125

    /// The interpreter and its arguments.
    let words: [ShellWord]
    /// Whether the kernel reads the line in the same way.
    let suitsKernel: Bool

    /// Returns `nil` if the script names no interpreter.
    ///
    /// Unlike Linux, this splits the arguments at blanks, so `#!/usr/bin/env python3 -u` works. `env -S` splits its argument itself.
    init?(of script: String) {
        let text = script.utf8.drop { Self.isBlank($0) || $0 == UInt8(ascii: "\n") }
        guard text.starts(with: "#!".utf8) else { return nil }
        let line = Array(text.dropFirst(2).prefix { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") })
        var words = line.split(whereSeparator: Self.isBlank)
        guard let interpreter = words.first else { return nil }
        if words.count > 1, words[1].starts(with: "-S".utf8), interpreter.suffix(3).elementsEqual("env".utf8) {
            words = [interpreter, line[words[1].startIndex...]]
        }
        self.words = words.map { ShellWord(bytes: Array($0)) }
        self.suitsKernel =
            script.utf8.starts(with: "#!".utf8) && words.count <= 2 && interpreter.first == UInt8(ascii: "/")
            && line.count < Self.kernelLimit
    }

    /// The command that runs `script` with this interpreter.
    func command(running script: String, arguments: [ShellWord]) -> [ShellWord] {
        ["sh", "-c", Self.launcher, "selfheal-script", ShellWord(script)] + self.words + ["/dev/fd/8"] + arguments
    }

    private static func isBlank(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t")
    }

    /// Passes the script through a pipe on descriptor 8.
    ///
    /// That needs no file, so it works on a full or `noexec` disk, and it leaves standard input to the script.
    private static let launcher = ShellWord(
        bytes: ShellText(
            #"""
            h_script=$1
            shift
            command -v "$1" >/dev/null || {
                printf "the script's interpreter %s was not found; install it or change the #! line\n" "$1" >&2
                exit 127
            }
            exec 9<&0
            printf %s "$h_script" 2>/dev/null | { exec "$@" 8<&0 <&9 9<&-; }
            """#
        ).bytes
    )
}
