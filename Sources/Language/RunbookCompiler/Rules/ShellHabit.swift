// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ShellSyntax

/// Syntax in an argument that only a shell would interpret.
enum ShellHabit {
    case variable
    case substitution
    case home
    case controlOperator

    private static let operators: Set<String> = ["|", "||", "&&", ">", ">>", "<", "2>", "2>>", "&>", "2>&1", ">&2"]

    /// Programs that pass all their arguments to a shell.
    private static let remoteShells: Set<String> = ["ssh", "watch", "parallel", "pdsh", "ansible"]
    private static let shells: Set<String> = ["sh", "bash", "dash", "ash", "ksh", "zsh", "su", "runuser", "flock"]
    /// Programs that take a program or a pattern in their own language.
    private static let interpreters: Set<String> = [
        "awk", "gawk", "mawk", "nawk", "jq", "yq", "sed", "grep", "egrep", "zgrep", "rg", "perl", "python", "python3",
        "ruby", "php", "node", "pwsh", "envsubst", "mongo", "mongosh", "dpkg-query",
    ]
    /// The options of jq that take a name and then a value.
    private static let jqBindings: Set<String> = ["--arg", "--argjson", "--rawfile", "--slurpfile"]
    /// Programs whose operands can be operators.
    private static let calculators: Set<String> = ["expr", "test", "[", "tr"]

    static func isOperator(_ word: String) -> Bool {
        self.operators.contains(word)
    }

    /// Whether a word has one of the characters that every habit needs, which rules out most words.
    static func mayOccur(in word: String) -> Bool {
        word.utf8.contains { "$`~|&<>".utf8.contains($0) }
    }

    /// Finds the habit in a word, unless a program among the earlier words interprets it.
    static func find(in word: String, after earlier: [String]) -> ShellHabit? {
        let programs = earlier.map(ShellCall.program)
        let option = earlier.last.flatMap { $0.hasPrefix("-") ? $0 : nil }
        let isScript = programs.contains(where: self.shells.contains) && earlier.contains(where: self.isScriptOption)
        guard !programs.contains(where: self.remoteShells.contains), !isScript || self.isOperator(word) else {
            return nil
        }
        let interpreter = self.interpreter(among: programs)
        if let interpreter {
            if programs[interpreter].hasSuffix("awk") && option == "-v"
                || self.jqBindings.contains(earlier.dropLast().last ?? "")
            {
                return self.expansion(in: word)
            }
            let part = self.judgedPart(in: word, of: programs[interpreter], after: earlier)
            if self.hasEnvironmentVariable(part) || part.contains("$(") && !part.contains("\\$(") {
                return part.contains("$(") ? .substitution : .variable
            }
        }
        if let interpreter, option == "-e" || !self.hasProgram(earlier[(interpreter + 1)...], of: programs[interpreter])
        {
            return word.hasPrefix("~/") ? .home : nil
        }
        if self.isOperator(word) {
            // A separator follows its option, as in `cut -d "|"`.
            let isSeparator =
                word == "|" && ["-d", "-F", "-t", "-s", "--delimiter", "--separator"].contains(option ?? "")
            return isSeparator || programs.contains(where: self.calculators.contains) ? nil : .controlOperator
        }
        // Without options, every word after the program names a file.
        let isFile = interpreter.map { !earlier[$0...].contains { $0.hasPrefix("-") } } ?? true
        // An unknown option's value may have been taken for the program, so only paths and whole values are judged.
        let value = word.hasPrefix("--") ? word.drop { $0 != "=" }.dropFirst() : word[...]
        let isWhole =
            value.hasPrefix("$(")
            || value.hasPrefix("$") && value.dropFirst().allSatisfy { $0.isUppercase || $0 == "_" }
        guard isFile || (isWhole || self.isPath(word)) && !word.contains("$NF") else {
            return nil
        }
        return self.expansion(in: word) ?? (self.hasRedirection(word) ? .controlOperator : nil)
    }

    /// Returns the index of the interpreter; `node` and `mongo` are also common names of other things.
    private static func interpreter(among programs: [String]) -> Int? {
        let found = programs.indices.filter { index in
            self.interpreters.contains(programs[index])
                && (programs[index] != "node" || programs.contains("exec")
                    || !["kubectl", "oc", "nomad"].contains(where: programs.contains))
        }
        return found.first { !["node", "mongo"].contains(programs[$0]) } ?? found.first
    }

    /// Whether an interpreter's arguments so far include its program, and not only options with their values.
    private static func hasProgram(_ arguments: ArraySlice<String>, of interpreter: String) -> Bool {
        var rest = interpreter == "yq" ? arguments.drop { ["eval", "e"].contains($0) } : arguments
        while let word = rest.popFirst() {
            guard word.hasPrefix("-") else {
                return true
            }
            let hasValue = interpreter.hasSuffix("awk") && ["-v", "-F"].contains(word)
            rest = rest.dropFirst(self.jqBindings.contains(word) ? 2 : hasValue ? 1 : 0)
        }
        return false
    }

    /// Finds what a shell would expand in a plain value.
    static func expansion(in word: String) -> ShellHabit? {
        if word == "~" || word.hasPrefix("~/") || word.hasPrefix("~") && self.isPath(word) || word.contains("=~/") {
            return .home
        }
        // SQL quotes its names with backticks.
        if word.contains("$(") || word.contains("`date") || word.contains("`hostname") {
            return .substitution
        }
        return self.hasVariable(word) ? .variable : nil
    }

    /// Whether the text has `${name}` or an upper-case `$NAME`; other forms occur in patterns and URLs.
    static func hasEnvironmentVariable(_ text: String) -> Bool {
        let parts = text.split(separator: "$", omittingEmptySubsequences: false)
        return zip(parts, parts.dropFirst()).contains { before, after in
            let isName = after.hasPrefix("{") || after.prefix { $0.isUppercase || $0.isNumber || $0 == "_" }.count > 1
            return isName && before.last != "\\" && after.first?.isNumber == false && self.hasVariable("$\(after)")
        }
    }

    /// Returns the part of an argument of `sed` or `grep` in which a variable is hardly meant literally.
    private static func judgedPart(in word: String, of program: String, after earlier: [String]) -> String {
        guard program == "sed" else {
            let isLiteral = earlier.contains { $0 == "--fixed-strings" || $0.hasPrefix("-") && $0.contains("F") }
            return program.hasSuffix("grep") && !isLiteral ? word : ""
        }
        // A substitution may search for a placeholder, and text with spaces may be a line to add to a script.
        if word.hasPrefix("s"), let delimiter = word.dropFirst().first, "/|#,:@".contains(delimiter) {
            return String(word.split(separator: delimiter, omittingEmptySubsequences: false).dropLast().last ?? "")
        }
        return word.contains(" ") ? "" : word
    }

    private static func isPath(_ word: String) -> Bool {
        word.contains("/") && word.allSatisfy { $0.isLetter || $0.isNumber || "/$~._-".contains($0) }
    }

    private static func isScriptOption(_ word: String) -> Bool {
        word == "--command" || word.hasPrefix("-") && !word.hasPrefix("--") && word.contains("c")
    }

    /// Whether the word has `$NAME` or `${NAME}`.
    private static func hasVariable(_ word: String) -> Bool {
        let parts = word.split(separator: "$", omittingEmptySubsequences: false)
        // A positional parameter stands alone, and a password hash begins like one.
        if parts.count > 1, parts[0].isEmpty, parts[1].first?.isNumber == true || word.hasPrefix("$y$") {
            return parts.count == 2 && parts[1].allSatisfy(\.isNumber)
        }
        return !word.contains("$$")
            && zip(parts, parts.dropFirst()).contains { before, after in
                let text = after.dropFirst(after.hasPrefix("{") ? 1 : 0)
                let name = text.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
                let rest = text.dropFirst(name.count)
                guard name.first?.isLetter == true, before.last != "\\",
                    !after.hasPrefix("{") || rest.hasPrefix("}") || rest.hasPrefix(":-")
                else {
                    return false
                }
                // Other names occur in Java's nested classes, Go templates, JSON operators and URL queries.
                let isPlain = !word.contains { "\"?(; ".contains($0) } && !word.contains("{{")
                return !name.contains(where: \.isLowercase) || isPlain && !name.contains(where: \.isUppercase)
            }
    }

    /// Whether the word has a redirection with its file, such as `>out` or `3 > /proc/x`.
    private static func hasRedirection(_ word: String) -> Bool {
        guard !word.contains("<"), let sign = word.firstIndex(of: ">") else {
            return false
        }
        let (before, file) = (word[..<sign], word[sign...].drop { $0 == ">" || $0 == " " })
        let isFile =
            file.hasPrefix("/")
            || [".log", ".txt", ".sql", ".gz", ".out", ".dump", ".json", ".csv", ".bak"].contains(where: file.hasSuffix)
        return isFile && before.last != "-" && before.last != "="
            || ["", "1", "2", "&"].contains(before) && file.first?.isLetter == true && file.contains(".")
    }

    /// The end of the sentence "'PROGRAM' receives 'WORD' …".
    var consequence: String {
        switch self {
        case .variable: "literally, because no shell expands variables here"
        case .substitution: "literally, because no shell runs the inner command"
        case .home: "literally, because no shell expands '~' here"
        case .controlOperator: "as an argument, because no shell interprets the command"
        }
    }

    var help: String {
        switch self {
        case .variable:
            #"write ${{ … }} for a runbook value, or replace 'command', as in: script: 'ls "$HOME/releases"'"#
        case .substitution: #"replace 'command', as in: script: 'touch "dump-$(date +%F)"'"#
        case .home: "write an absolute path, or replace 'command', as in: script: 'mkdir -p ~/dumps'"
        case .controlOperator: "replace 'command', as in: script: 'date > /tmp/started'"
        }
    }
}
