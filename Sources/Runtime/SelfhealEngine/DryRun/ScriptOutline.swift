// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import ShellSyntax

/// The simple commands that a command or a shell script is certain to reach.
///
/// It follows a script only up to the first construct whose course it does not know, such as a branch, a loop or a function.
struct ScriptOutline {
    struct Command {
        /// The program and its arguments; a word is `nil` if only the host knows its value.
        var words: [String?] = []
        /// The files to which its output is redirected.
        var outputs: [String?] = []
        /// Whether its failure fails the step.
        var mustSucceed = true
        /// Whether the script expects a failure, or runs it only under a condition.
        var isOptional = false
    }

    /// The most bytes of a script that are read.
    private static let sizeLimit = 32 << 10
    /// The words after which the script's course or its programs are unknown.
    private static let barriers: Set<String?> = [
        "eval", "exit", "return", "exec", "alias", "shift", "shopt", "read", "unset", "declare", "readonly", "getopts",
    ]

    private(set) var commands: [Command] = []
    /// Whether the commands are all that it does.
    private(set) var isComplete = true
    /// The shell and its text, if it is a shell script.
    private(set) var script: (shell: String, text: String)?
    /// The absolute paths in its text and its variables.
    private(set) var paths: [String] = []

    private var variables: [String: String] = [:]
    private var options = ShellOptions.plain

    init(_ command: Action.Command, _ setting: Action.Setting) {
        var (environment, texts) = (setting.environment, setting.scriptFile?.arguments ?? [])
        switch command {
        case .arguments(let words):
            texts = words
            let call = ShellCall(arguments: words)
            if call.words.startIndex == 0, call.isShell, let (index, options) = call.shellProgram {
                (self.script, self.options) = ((words[0], words[index]), options)
                for (number, word) in words.dropFirst(index + 2).enumerated() {
                    self.variables["\(number + 1)"] = Self.known(word)
                }
            } else if words.first?.hasPrefix("#!") != true {
                self.commands = [Command(words: words.map(Self.known))]
            }
        case .script(let text, let own):
            (environment, texts) = (environment + own, texts + [text])
            if let interpreter = ShellInterpreter(of: text) {
                (self.script, self.options) = ((interpreter.path, text), interpreter.options)
            }
        case .request(let request): texts = [request.body?.value ?? ""]
        }
        self.paths = (texts + environment.map(\.value)).flatMap { text in
            text.split { !($0.isLetter || $0.isNumber || "/._+-@".contains($0)) }
                .filter { $0.hasPrefix("/") && $0.count > 1 }.map(String.init)
        }
        guard let (shell, text) = self.script, ["sh", "bash", "dash"].contains(ShellCall.program(shell)),
            text.utf8.count <= Self.sizeLimit, Self.known(text) != nil
        else {
            (self.script, self.isComplete) = (nil, !self.commands.isEmpty)
            return
        }
        for variable in environment {
            self.variables[variable.name] = Self.known(variable.value)
        }
        let script = ShellScript(text)
        self.isComplete = script.problem == nil && self.follow(script.pipelines)
    }

    /// Returns `nil` for a text with a placeholder or a secret.
    private static func known(_ text: String) -> String? {
        text.contains("${{") || text.contains("<secret") ? nil : text
    }

    /// Returns whether it has reached the end.
    private mutating func follow(_ pipelines: [ShellPipeline]) -> Bool {
        var (isConditional, lineStart) = (false, 0)
        // The status of the last line is that of the script.
        let lastLine = pipelines.dropLast().lastIndex { $0.separator == .sequence }.map { $0 + 1 } ?? 0
        for (index, pipeline) in pipelines.enumerated() {
            guard !pipeline.isNegated, pipeline.separator != .background else {
                return false
            }
            // `set -e` does not apply to the left of `&&`.
            let isDecisive = index >= lastLine || self.options.stopsAtError && pipeline.separator == .sequence
            var program: String?
            for (place, written) in pipeline.commands.enumerated() {
                guard var command = self.command(written, isConditional: isConditional) else {
                    return false
                }
                command.mustSucceed = isDecisive && (self.options.failsWithPipe || place == pipeline.commands.count - 1)
                self.commands.append(command)
                self.options.apply(written)
                program = command.words.first ?? nil
                if program == "set", command.words.contains("--") {
                    self.variables = self.variables.filter { Int($0.key) == nil }
                } else if program == "." || program == "source" || program == "[[" {
                    return false
                }
            }
            switch pipeline.separator {
            case .or:
                for index in lineStart..<self.commands.count {
                    self.commands[index].isOptional = true
                }
                (isConditional, lineStart) = (true, self.commands.count)
            case .and: isConditional = isConditional || program.map(PathUse.isFileProgram) != true
            case .sequence, .background: (isConditional, lineStart) = (false, self.commands.count)
            }
        }
        return true
    }

    /// Records the assignments of a command, and returns the rest; `nil` if the script cannot be followed beyond it.
    private mutating func command(_ written: ShellCommand, isConditional: Bool) -> Command? {
        let isExport = written.words.first?.text == "export"
        let rest = written.words.dropFirst(isExport ? 1 : 0)
        let assignments = rest.prefix { $0.assignedName != nil }
        let words = isExport ? [] : rest.dropFirst(assignments.count).map(self.value(of:))
        guard written.kind == .simple, !assignments.contains(where: { $0.assignedName == "PATH" }),
            !words.prefix(1).contains(where: Self.barriers.contains)
        else {
            return nil
        }
        let files = written.redirections.filter(\.writes)
        let isSilenced = files.contains { $0.descriptor == 2 && $0.target.text == "/dev/null" }
        let outputs = files.map { self.value(of: $0.target) }
        // An assignment before a program is for that program alone.
        for word in assignments where words.isEmpty {
            let name = word.assignedName ?? ""
            let text = isConditional ? nil : self.value(of: word)
            self.variables[name] = text.flatMap {
                $0.hasPrefix(name + "=") ? String($0.dropFirst(name.count + 1)) : nil
            }
        }
        return Command(words: words, outputs: outputs, isOptional: isConditional || isSilenced)
    }

    /// Returns `nil` if only the host can expand the word.
    private func value(of word: ShellWord) -> String? {
        var value = ""
        for part in word.parts {
            switch part {
            case .text(let text, let isQuoted):
                let hasBraces = text.contains(",") && word.text.contains("{")
                guard isQuoted || !(hasBraces || text.contains { "*?~".contains($0) }) else {
                    return nil
                }
                value += text
            case .variable(let name, let isQuoted):
                guard let text = self.variables[name], !text.isEmpty,
                    value.utf8.count + text.utf8.count <= Self.sizeLimit,
                    isQuoted || !text.contains(where: { $0.isWhitespace || "*?[".contains($0) })
                else {
                    return nil
                }
                value += text
            case .computed, .output: return nil
            }
        }
        return value
    }
}
