// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension ShellScript {
    /// Every call in it, each before those in its substitutions and in the text that it passes to another shell.
    ///
    /// The head of a `for` loop counts as a call.
    package var calls: [ShellCall] {
        var collector = CallCollector()
        collector.add(self, in: CallCollector.Place())
        return collector.calls
    }
}

extension ShellCall {
    /// The call, followed by those that it passes to a shell, another host, a container, `find` or `xargs`.
    package var withNested: [ShellCall] {
        var collector = CallCollector()
        collector.add(self, after: nil, input: nil, in: CallCollector.Place())
        return collector.calls
    }
}

private struct CallCollector {
    struct Place {
        var depth = 0
        /// The range of the outermost call that has passed the text on.
        var range: Range<Int>?
        var isRemote = false
        var hasUnknownPrefix = false
    }

    private enum Passed {
        case code(String)
        case words([ShellWord])
        /// Several commands, none of which reads its standard input.
        case commands([[ShellWord]])
        /// It reads commands from its standard input.
        case input
    }

    private static let xargs = ShellPrefix("a d E I L n P s arg-file delimiter max-args max-procs")
    private static let watch = ShellPrefix("n interval")
    private static let runuser = ShellPrefix("c u g G s w command session-command user group supp-group shell")

    private(set) var calls: [ShellCall] = []

    /// `input` is the standard input of the script's first command.
    mutating func add(_ script: ShellScript, input: String? = nil, in place: Place) {
        self.add(script.pipelines, input: input, in: place)
        if case .tooDeep(let offset)? = script.problem {
            self.addUnread(at: place.range ?? offset..<offset)
        }
    }

    private mutating func add(_ pipelines: [ShellPipeline], input: String? = nil, in place: Place) {
        var (input, inner) = (input, place)
        inner.depth += 1
        for pipeline in pipelines {
            var previous: ShellCall?
            for command in pipeline.commands {
                let call = ShellCall(command)
                if command.kind != .compound {
                    self.add(call, after: previous, input: input, in: place)
                }
                self.add(command.nested, in: inner)
                (previous, input) = (call, nil)
            }
        }
    }

    /// `previous` writes to it through a pipe.
    mutating func add(_ call: ShellCall, after previous: ShellCall?, input: String?, in place: Place) {
        var call = call
        (call.range, call.isRemote) = (place.range ?? call.range, place.isRemote)
        call.hasUnknownPrefix = place.hasUnknownPrefix
        self.calls.append(call)
        let contained = call.containedCommand.map { Passed.words(Array($0)) }
        guard let passed = contained ?? Self.passed(by: call, after: previous) else {
            return
        }
        guard place.depth < ShellScript.depthLimit else {
            return self.addUnread(at: call.range)
        }
        let inner = Place(
            depth: place.depth + 1,
            range: call.range,
            isRemote: place.isRemote || call.program == "ssh" || contained != nil,
            hasUnknownPrefix: place.hasUnknownPrefix || call.words.first?.isExpansion == true
        )
        let input = Self.text(givenTo: call) ?? previous.flatMap(Self.text(printedBy:)) ?? input
        switch passed {
        case .code(let text): self.add(ShellScript(text, depth: inner.depth), input: input, in: inner)
        case .words(let words): self.add(ShellCall(words), after: nil, input: input, in: inner)
        case .commands(let commands):
            for words in commands {
                self.add(ShellCall(words), after: nil, input: nil, in: inner)
            }
        case .input: self.add(ShellScript(input ?? "", depth: inner.depth), in: inner)
        }
    }

    private mutating func addUnread(at range: Range<Int>) {
        var call = ShellCall([])
        (call.range, call.isUnread) = (range, true)
        self.calls.append(call)
    }

    private static func passed(by call: ShellCall, after previous: ShellCall?) -> Passed? {
        func code(_ words: ArraySlice<ShellWord>) -> Passed {
            words.isEmpty ? .input : .code(words.map(\.code).joined(separator: " "))
        }
        if let (index, _) = call.shellProgram {
            return .code(call.written[index].code)
        }
        let arguments = call.words.dropFirst()
        if call.words.first?.isExpansion == true {
            // Such a variable is usually empty or `sudo`.
            let command = ShellPrefix.sudo.command(in: arguments.drop(while: \.isExpansion))
            return command.flatMap { $0.isEmpty ? nil : .words(Array($0)) }
        }
        switch call.program {
        case "ssh": return call.remoteCommand.map(code)
        case "eval": return arguments.isEmpty ? nil : code(arguments)
        case "watch": return Self.watch.command(in: arguments).map(code)
        case "trap": return code(arguments.drop { $0.text == "--" }.prefix(1))
        case "find":
            let commands = call.findActions.commands
            return commands.isEmpty ? nil : .commands(commands)
        case "env":
            return ShellPrefix.splitText(ofEnv: arguments).map { text, rest in
                let words = ShellScript(text).pipelines.first?.commands[0].words ?? []
                return .words(call.words.prefix(1) + words + rest)
            }
        case "xargs":
            // After `find`, it works on the directory that was searched.
            let searched = previous.flatMap { $0.program == "find" ? $0.words.dropFirst().prefix(1) : nil } ?? []
            return Self.xargs.command(in: arguments).flatMap { $0.isEmpty ? nil : .words(Array($0) + searched) }
        case "runuser" where arguments.contains { $0.text == "-u" || $0.text.hasPrefix("--user") }:
            return Self.runuser.command(in: arguments).map { .words(Array($0)) }
        case "su", "runuser":
            let (options, _) = Self.runuser.mixedOptions(in: arguments)
            let text = options.first { ["c", "command", "session-command"].contains($0.name) }?.value
            return text.map(Passed.code) ?? .input
        case nil: return call.written.contains { $0.text == "sudo" } ? .input : nil
        default:
            guard call.isShell else {
                return nil
            }
            var options = ShellOptions.plain
            let (letters, operands) = options.apply(arguments)
            return (letters.contains("s") || operands.isEmpty) && !options.runsNothing ? .input : nil
        }
    }

    private static func text(givenTo call: ShellCall) -> String? {
        call.redirections.last { $0.kind == .text && $0.descriptor == 0 }?.target.code
    }

    private static func text(printedBy call: ShellCall) -> String? {
        switch call.program {
        case "cat": self.text(givenTo: call)
        case "echo":
            self.unescaped(call.words.dropFirst().drop { $0.text.hasPrefix("-") }.map(\.code).joined(separator: " "))
        case "printf": self.formatted(call.words.dropFirst().drop { $0.text == "--" }.map(\.code))
        default: nil
        }
    }

    private static func unescaped(_ text: String) -> String {
        text.replacing("\\n", with: "\n").replacing("\\t", with: "\t")
    }

    /// Returns roughly what `printf` prints.
    ///
    /// Repeating the format would take quadratic time, so its last conversion takes all remaining values.
    private static func formatted(_ arguments: [String]) -> String {
        let format = self.unescaped(arguments.first ?? "")
        let pieces = format.replacing("%%", with: "").split(separator: "%", omittingEmptySubsequences: false)
        var (text, values) = (String(pieces[0]), arguments.dropFirst())
        for index in pieces.indices.dropFirst() {
            let rest = pieces[index].drop { !$0.isLetter }
            let taken = values.prefix(index == pieces.count - 1 ? .max : 1)
            values = values.dropFirst(taken.count)
            let separator = pieces[0].isEmpty && rest.dropFirst().first != " " ? "\n" : " "
            text += taken.map { rest.first == "b" ? self.unescaped($0) : $0 }.joined(separator: separator)
            text += rest.dropFirst()
        }
        return text
    }
}
