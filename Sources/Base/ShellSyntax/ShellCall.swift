// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A program with its arguments, as a script or a list of arguments runs it.
package struct ShellCall {
    /// All words, with assignments and prefixes such as `sudo`.
    package let written: [ShellWord]
    /// The program and its arguments.
    package let words: ArraySlice<ShellWord>
    /// The name of the program, or `nil` if there is none.
    package let program: String?
    package var redirections: [ShellRedirection] = []
    /// The UTF-8 offsets in the script.
    ///
    /// A call in the text for another shell has those of the call that passes it.
    package var range = 0..<0
    /// Whether it runs on another host or in a container, as after `ssh` or `docker exec`.
    package var isRemote = false
    /// Whether it follows a variable such as `$SUDO`, which is taken for a prefix.
    package var hasUnknownPrefix = false
    /// Whether it stands for the commands beyond ``ShellScript/depthLimit``, which are unknown.
    package var isUnread = false

    private static let shells: Set<String> = ["sh", "bash", "dash", "ash", "ksh", "mksh", "zsh"]
    /// The programs whose option `-c` takes a text for a shell.
    private static let shellStarters: Set<String> = ["su", "runuser", "flock"]

    private static let ssh = ShellPrefix("B b c D E e F I i J L l m O o p Q R S W w")

    package init(_ words: [ShellWord]) {
        self.written = words
        self.words = ShellPrefix.strip(words)
        self.program = self.words.first.map { Self.program($0.text) }
    }

    package init(arguments: [String]) {
        self.init(arguments.map(ShellWord.init(argument:)))
    }

    package init(_ command: ShellCommand) {
        self.init(command.words)
        self.redirections = command.redirections
        self.range = (self.words.first?.range ?? command.range).lowerBound..<command.range.upperBound
    }

    /// Returns the last part of a path, without `.sh`.
    package static func program(_ word: String) -> String {
        let isPath = word.utf8.contains(UInt8(ascii: "/"))
        guard isPath || word.utf8.last == UInt8(ascii: "h") else {
            return word
        }
        let name = isPath ? String(word.split(separator: "/").last ?? "") : word
        return name.hasSuffix(".sh") ? String(name.dropLast(3)) : name
    }

    /// Whether the program takes a text for a shell with `-c`.
    package static func startsShell(_ word: String) -> Bool {
        let program = self.program(word)
        return self.shells.contains(program) || self.shellStarters.contains(program)
    }

    package var arguments: [String] { self.words.dropFirst().map(\.text) }

    /// Returns the index in ``written`` after the assignments and the prefixes that change no more than `limit`.
    package func start(afterPrefixesUpTo limit: ShellSurroundings) -> Int {
        ShellPrefix.strip(self.written, upTo: limit).startIndex
    }

    package var isShell: Bool { self.program.map(Self.shells.contains) ?? false }

    /// The words of ``written`` that `ssh` joins into a text for the shell of another host.
    package var remoteCommand: ArraySlice<ShellWord>? {
        guard self.program == "ssh" else {
            return nil
        }
        // Options may also follow the host.
        return Self.ssh.command(in: self.words.dropFirst()).flatMap { Self.ssh.command(in: $0.dropFirst()) }
    }

    /// The index in ``written`` of the text that it passes to a shell with `-c`, and the options of that shell.
    package var shellProgram: (index: Int, options: ShellOptions)? {
        var options = ShellOptions.plain
        if self.isShell {
            let (letters, operands) = options.apply(self.words.dropFirst())
            let runsText = letters.contains("c") && !operands.isEmpty && !options.runsNothing
            return runsText ? (operands.startIndex, options) : nil
        }
        guard self.program.map(Self.shellStarters.contains) == true else {
            return nil
        }
        let option = self.words.dropLast().prefix { $0.text != "--" }.firstIndex { word in
            word.text == "--command" || word.text == "--session-command"
                || word.text.hasPrefix("-") && word.text.hasSuffix("c") && word.text.dropFirst().allSatisfy(\.isLetter)
        }
        return option.map { ($0 + 1, options) }
    }
}
