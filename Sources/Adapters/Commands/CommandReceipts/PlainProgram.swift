// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A command without a receipt: a probe, a `repeat: never` step, or a repeatable step on a full disk.
///
/// It travels like a command with a receipt, as the standard input of a fixed command line, so `ps` shows no variables. Markers on both streams
/// separate its output from login noise; ``PlainAnswerParser`` reads them.
package struct PlainProgram: Hashable, Sendable {
    /// A session on a host, identified by its leader's process id and start time in clock ticks.
    package struct Session: Hashable, Sendable {
        let leader: Int32
        let birth: Int64
    }

    package var words: [ShellWord]
    package var environment: [ReceiptCommand.Variable] = []
    package var workingDirectory: String?
    package var standardInput: [UInt8]?
    /// The time after which the host kills the command's session; `nil` if the transport does that.
    package var timeout: Duration?
    /// The time from TERM to KILL.
    package var grace = Duration.seconds(1)
    /// Whether background processes in the command's process group are killed when it exits.
    package var killsLeftovers = false
    /// An earlier session that must have ended before this command starts.
    package var previous: Session?

    package init(_ words: [ShellWord], timeout: Duration?) {
        self.words = words
        self.timeout = timeout
    }

    package func script(nonce: String, become: [String] = []) throws(ReceiptError) -> RemoteScript {
        let command = ReceiptCommand(
            id: try ReceiptID("plain"),
            words: self.words,
            environment: self.environment,
            workingDirectory: self.workingDirectory,
            standardInput: self.standardInput,
            budget: self.timeout ?? .zero,
            grace: self.grace
        )
        try command.check()
        var program = ShellProgram(keepingStreams: true)
        program.set("h_nonce", nonce)
        program.set("h_directory", self.workingDirectory ?? "")
        program.set("h_sleeps", self.timeout.map(Self.sleepArguments) ?? "")
        program.set("h_grace", self.grace.centiseconds)
        program.set("h_tidy", self.killsLeftovers ? "1" : "")
        program.set("h_previous", self.previous.map { "\($0.leader) \($0.birth)" } ?? "")
        program.definePlain(command)
        program.append(Self.text)
        return program.script(running: "h_plain", become: become)
    }

    private static let text = ShellText([.processes, .ending, .groups, .plain])

    /// The timeout in seconds with a fraction, and rounded up to whole seconds.
    private static func sleepArguments(_ timeout: Duration) -> String {
        let total = max(timeout.centiseconds, 1)
        return "\(total / 100).\(total % 100 / 10)\(total % 10) \((total + 99) / 100)"
    }
}
