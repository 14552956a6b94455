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
    /// The call, followed by those that it passes to a shell, to another host or to `xargs`.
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
    }

    private enum Passed {
        case code(String)
        case words([ShellWord])
        /// It reads commands from its standard input.
        case input
    }

    private static let xargs = ShellPrefix(
        letters: "adEILnPs",
        names: ["arg-file", "delimiter", "max-args", "max-procs"]
    )
    private static let watch = ShellPrefix(letters: "n", names: ["interval"])
    private static let runuser = ShellPrefix(letters: "ugGw", names: ["user", "group", "supp-group"])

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
        self.calls.append(call)
        guard let passed = Self.passed(by: call, after: previous) else {
            return
        }
        guard place.depth < ShellScript.depthLimit else {
            return self.addUnread(at: call.range)
        }
        let inner = Place(depth: place.depth + 1, range: call.range, isRemote: place.isRemote || call.program == "ssh")
        let input = Self.text(givenTo: call) ?? previous.flatMap(Self.text(printedBy:)) ?? input
        switch passed {
        case .code(let text): self.add(ShellScript(text, depth: inner.depth), input: input, in: inner)
        case .words(let words): self.add(ShellCall(words), after: nil, input: input, in: inner)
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
        switch call.program {
        case "ssh": return call.remoteCommand.map(code)
        case "eval": return arguments.isEmpty ? nil : code(arguments)
        case "watch": return Self.watch.command(in: arguments).map(code)
        case "trap": return code(arguments.drop { $0.text == "--" }.prefix(1))
        case "xargs":
            // After `find`, it works on the directory that was searched.
            let searched = previous.flatMap { $0.program == "find" ? $0.words.dropFirst().prefix(1) : nil } ?? []
            return Self.xargs.command(in: arguments).flatMap { $0.isEmpty ? nil : .words(Array($0) + searched) }
        case "runuser" where arguments.contains { $0.text == "-u" || $0.text.hasPrefix("--user") }:
            return Self.runuser.command(in: arguments).map { .words(Array($0)) }
        case "su", "runuser": return .input
        case nil: return call.written.contains { $0.text == "sudo" } ? .input : nil
        default:
            guard call.isShell else {
                return nil
            }
            var options = ShellOptions.plain
            let (letters, operands) = options.apply(arguments)
            return letters.contains("s") || operands.isEmpty ? .input : nil
        }
    }

    private static func text(givenTo call: ShellCall) -> String? {
        call.redirections.last { $0.kind == .text && $0.descriptor == 0 }?.target.code
    }

    private static func text(printedBy call: ShellCall) -> String? {
        switch call.program {
        case "cat": self.text(givenTo: call)
        case "echo": call.words.dropFirst().drop { $0.text.hasPrefix("-") }.map(\.code).joined(separator: " ")
        default: nil
        }
    }
}
