// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Assembles the shell program for one verb.
///
/// The whole program is one brace group. A shell runs nothing of a group until its closing brace arrives, so input
/// truncated by a lost connection starts nothing.
///
/// The constant parts are built once, because a program has about 17 kB and a large fleet receives a thousand at once.
struct ShellProgram {
    /// `$(…)` reads in blocks, whereas a shell reads its program from a pipe one byte at a time.
    ///
    /// The login shell sees only `exec` and single-quoted words, which csh and fish read as a POSIX shell does.
    private static let launcher = #"sh -c 'eval "$(cat)"' selfheal"#
    /// The initial capacity: the fixed part of a program, plus room for a typical command's words, variables and input.
    private static let usualSize = 24_576
    private static let beginning = Array("{\nexec 2>/dev/null\n".utf8)

    private static let beginningWithStreams = Array("{\nexec 3>&1 4>&2 2>/dev/null\n".utf8)

    private var bytes: [UInt8]

    /// With `keepingStreams`, the login's standard output and error are available as descriptors 3 and 4.
    init(keepingStreams: Bool = false) {
        self.bytes = []
        self.bytes.reserveCapacity(Self.usualSize)
        self.bytes += keepingStreams ? Self.beginningWithStreams : Self.beginning
    }

    mutating func set(_ name: String, _ value: String) {
        self.bytes += name.utf8
        self.bytes.append(UInt8(ascii: "="))
        self.append(quoting: value.utf8)
        self.bytes.append(UInt8(ascii: "\n"))
    }

    mutating func set(_ name: String, _ value: Int64) {
        self.set(name, String(value))
    }

    /// Configures the output.
    ///
    /// With `forgetting`, the command's output is removed from the host once it has been sent.
    mutating func setOutput(
        limit: Int,
        forgetting: Bool,
        after received: ReceiptOutputOffsets = ReceiptOutputOffsets()
    ) {
        self.set("h_keep", Int64(min(max(limit, 0), ReceiptCommand.Limits.outputPerStream)))
        self.set("h_wiping", forgetting ? "1" : "")
        self.set("h_sent_out", Int64(max(received.standardOutput, 0)))
        self.set("h_sent_err", Int64(max(received.standardError, 0)))
    }

    mutating func append(_ text: ShellText) {
        self.bytes += text.bytes
    }

    /// Defines the command-specific parts of the program: its words, environment and input.
    mutating func define(_ command: ReceiptCommand) {
        self.defineCommand(command.words, redirecting: " </dev/null")
        self.defineEnvironment(command.environment, run: Self.run, alsoExporting: Self.supervisorExport)
        self.defineInput(command.standardInput)
    }

    /// Like ``define(_:)``, for a ``PlainProgram``: the input goes through a pipe instead of a file.
    mutating func definePlain(_ command: ReceiptCommand) {
        self.defineCommand(command.words, redirecting: "")
        self.defineEnvironment(command.environment, run: Self.plainRun, alsoExporting: [])
        guard let input = command.standardInput else {
            self.bytes += "h_feed() { h_launch </dev/null; }\n".utf8
            return
        }
        self.bytes += "h_feed() {\n{ :".utf8
        self.bytes += ShellQuoting.printing(input)
        self.bytes += "\n} | h_launch\n}\n".utf8
    }

    private mutating func defineCommand(_ words: [ShellWord], redirecting redirection: String) {
        self.bytes += "h_command() { \"$@\"".utf8
        for word in words {
            self.bytes.append(UInt8(ascii: " "))
            self.append(quoting: word.bytes)
        }
        self.bytes += "\(redirection); }\n".utf8
    }

    private mutating func defineEnvironment(
        _ environment: [ReceiptCommand.Variable],
        run launcher: Launcher,
        alsoExporting exports: [UInt8]
    ) {
        self.bytes += "h_environment() {\n".utf8
        for (index, variable) in environment.enumerated() {
            self.bytes += "export SELFHEAL_\(index + 1)=".utf8
            self.append(quoting: variable.value.bytes)
            self.bytes.append(UInt8(ascii: "\n"))
        }
        self.bytes += exports
        self.bytes += "export SELFHEAL_RUN=".utf8
        if environment.isEmpty {
            self.bytes += launcher.quoted
        } else {
            var run = launcher.beginning
            for (index, variable) in environment.enumerated() {
                run += "export \(variable.name)=\"$SELFHEAL_\(index + 1)\"\nunset SELFHEAL_\(index + 1)\n".utf8
            }
            self.append(quoting: run + ShellText.runEnd.bytes)
        }
        self.bytes += "\n}\n".utf8
    }

    /// The supervisor's program, quoted.
    private static let supervisorExport =
        Array("export SELFHEAL_SUPERVISE=".utf8)
        + ShellQuoting.quote(ShellText([.processes, .taking, .ending, .watch, .leftovers, .supervise]).bytes)
        + [UInt8(ascii: "\n")]
    private static let run = Launcher([.processes, .taking, .run])
    private static let plainRun = Launcher([.processes, .plainRun])

    /// The program that replaces itself with the command.
    private struct Launcher {
        let beginning: [UInt8]
        /// The whole program for a command without variables, quoted.
        let quoted: [UInt8]

        init(_ parts: [ShellText]) {
            self.beginning = ShellText(parts).bytes
            self.quoted = ShellQuoting.quote(self.beginning + ShellText.runEnd.bytes)
        }
    }

    private mutating func defineInput(_ input: [UInt8]?) {
        guard let input else {
            self.bytes += "h_input() { :; }\n".utf8
            return
        }
        self.bytes += "h_input() {\nprintf '' >\"$h_e/in\"".utf8
        self.bytes += ShellQuoting.printing(input, redirecting: " >>\"$h_e/in\"")
        self.bytes += "\n}\n".utf8
    }

    func script(running verb: String, through store: ReceiptStore) -> RemoteScript {
        self.script(running: verb, become: store.become)
    }

    func script(running verb: String, become: [String]) -> RemoteScript {
        let prefix = become.map { ShellQuoting.quote($0) + " " }.joined()
        return RemoteScript(
            commandLine: "exec \(prefix)\(Self.launcher)",
            standardInput: self.bytes + "\(verb)\n}\n".utf8
        )
    }

    private mutating func append(quoting bytes: some Sequence<UInt8>) {
        ShellQuoting.quote(bytes, into: &self.bytes)
    }
}
