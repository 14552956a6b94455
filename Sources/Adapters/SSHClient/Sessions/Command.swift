// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Links a waiting caller to its command, for cancellation.
final class CommandTicket: Sendable {
    private let cancelled = Atomic(false)

    var isCancelled: Bool { self.cancelled.load(ordering: .acquiring) }

    func cancel() {
        self.cancelled.store(true, ordering: .releasing)
    }
}

/// A caller's request to run a command.
struct CommandRequest: Sendable {
    let ticket: CommandTicket
    let host: SSHHost
    let text: [UInt8]
    let standardInput: [UInt8]
    let passwordPrompt: SSHPasswordPrompt?
    let submittedAt: BootTime
    let deadline: BootTime
    /// The output limit for each stream.
    let outputLimit: Int
    let streamsAllOutput: Bool
    let onOutput: (@Sendable (SSHOutputChunk) -> Void)?
    let objection: (@Sendable () -> String?)?
    let continuation: CheckedContinuation<Result<SSHCommandResult, SSHError>, Never>
}

/// A command from its submission to the driver until its caller has the result.
///
/// It is confined to the driver's thread. Only the first call of ``finish(with:)`` takes effect.
final class Command: Sleeper {
    /// How long to wait for more output after the command has exited.
    ///
    /// A background process may keep its output open indefinitely.
    static let outputGraceAfterExit = Duration.milliseconds(500)

    let id: DeadlineQueue.SleeperID
    let request: CommandRequest
    unowned let pool: HostPool
    private unowned let driver: Driver

    /// The value for ``SSHError/commandMayHaveStarted``.
    var mayHaveStarted = false
    /// The number of times that a server refused a channel for it.
    var timesRefused = 0
    /// Whether it was already moved once from a dead connection.
    var wasMoved = false
    weak var session: Session?

    private(set) var isFinished = false
    private(set) var standardOutput: [UInt8] = []
    private(set) var standardError: [UInt8] = []
    private(set) var outputTruncated = false
    private var inputSent = 0
    private var exchange: PasswordExchange?
    private var unshown: [SSHOutputChunk] = []
    private var outputDeadline: BootTime?
    private var hasNewOutput = false

    init(_ request: CommandRequest, id: DeadlineQueue.SleeperID, pool: HostPool, driver: Driver) {
        self.request = request
        self.exchange = request.passwordPrompt.map { PasswordExchange($0) }
        self.id = id
        self.pool = pool
        self.driver = driver
    }

    // MARK: Output and input

    /// Called by libssh for each packet.
    func receive(_ bytes: UnsafeRawBufferPointer, on stream: SSHOutputChunk.Stream) {
        self.hasNewOutput = true
        let kept: [UInt8]
        switch stream {
        case .standardOutput:
            kept = unsafe self.keep(bytes, in: &self.standardOutput)
        case .standardError:
            kept = unsafe self.keep(bytes, in: &self.standardError)
            if self.exchange?.isReady == false {
                let copy = unsafe Array(bytes)
                self.exchange?.receive(copy)
            }
        }
        guard self.request.onOutput != nil, !kept.isEmpty else { return }
        if let last = self.unshown.indices.last, self.unshown[last].stream == stream {
            self.unshown[last].bytes += kept
        } else {
            self.unshown.append(SSHOutputChunk(stream: stream, bytes: kept))
        }
    }

    private func keep(_ bytes: UnsafeRawBufferPointer, in buffer: inout [UInt8]) -> [UInt8] {
        let room = max(self.request.outputLimit - buffer.count, 0)
        let kept = unsafe bytes.prefix(room)
        if unsafe kept.count < bytes.count {
            self.outputTruncated = true
        }
        unsafe buffer.append(contentsOf: kept)
        return self.request.onOutput == nil ? [] : unsafe Array(self.request.streamsAllOutput ? bytes[...] : kept)
    }

    /// Delivers the received output, outside libssh's callbacks.
    func showOutput() {
        guard let onOutput = self.request.onOutput, !self.unshown.isEmpty else { return }
        let chunks = self.unshown
        self.unshown = []
        for chunk in chunks {
            onOutput(chunk)
        }
    }

    var hasInputLeft: Bool { self.inputSent < self.request.standardInput.count }

    /// Sends input until the server's window is full or no input is left.
    func sendInput(over channel: Channel) {
        if let exchange = self.exchange, !exchange.isReady {
            let reply = exchange.unsentReply
            if exchange.wasRefused {
                channel.sendEnd()
            } else if !reply.isEmpty {
                // Writing may call `receive`, so it must end before the exchange is changed.
                let count = channel.write(reply) ?? reply.count
                self.exchange?.sent += count
            }
            return
        }
        while self.hasInputLeft {
            let rest = self.request.standardInput[self.inputSent...].prefix(Self.inputPieceLimit)
            guard let count = channel.write(rest) else {
                // The command has stopped reading. Only its exit status matters.
                self.inputSent = self.request.standardInput.count
                break
            }
            guard count > 0 else { return }
            self.inputSent += count
        }
        channel.sendEnd()
    }

    /// One packet's payload, so that libssh does not split it again.
    private static let inputPieceLimit = 32_768

    // MARK: Time

    var wakeAt: BootTime? {
        guard !self.isFinished else { return nil }
        return min(self.request.deadline, self.outputDeadline ?? self.request.deadline)
    }

    func wake(now: BootTime) {
        if let session = self.session {
            session.timeIsUp(for: self, now: now)
        } else {
            self.pool.timeIsUp(for: self)
        }
    }

    /// Notes that the command has ended while its output is still open.
    func awaitRestOfOutput(now: BootTime) {
        guard self.outputDeadline == nil || self.hasNewOutput else { return }
        self.hasNewOutput = false
        self.outputDeadline = now + Self.outputGraceAfterExit
        self.driver.schedule(self.id)
    }

    // MARK: Completion

    func finish(with result: Result<SSHCommandResult, SSHError>) {
        guard !self.isFinished else { return }
        self.isFinished = true
        self.session = nil
        self.showOutput()
        self.driver.discard(self)
        self.request.continuation.resume(returning: result)
    }

    /// Fails the command, and sets `commandMayHaveStarted` from this object's state regardless of the given error.
    func fail(_ error: SSHError) {
        var error = error
        error.commandMayHaveStarted = self.mayHaveStarted
        self.finish(with: .failure(error))
    }

    func succeed(with channel: Channel, outputIsComplete: Bool) {
        var result = SSHCommandResult(
            exitStatus: channel.signal == nil ? channel.exitStatus : nil,
            signal: channel.signal,
            standardOutput: self.standardOutput,
            standardError: self.standardError,
            outputTruncated: self.outputTruncated || !outputIsComplete,
            duration: BootTime.now() - self.request.submittedAt
        )
        result.wasPasswordRefused = self.exchange?.wasRefused ?? false
        self.finish(with: .success(result))
    }

    func failByTime(in phase: SSHError.Phase) {
        let label = self.request.host.label
        let limit = (self.request.deadline - self.request.submittedAt).inSeconds
        let what =
            switch phase {
            case .queue: "waited \(limit) for a free connection to \(label); all are in use by other commands"
            case .resolve: "the keys for \(label) were not loaded within \(limit); check the key files or the agent"
            case .connect: "\(label) did not respond within \(limit); check that it is up and the port is reachable"
            case .handshake: "\(label) accepted the connection but did not finish the SSH handshake within \(limit)"
            case .authenticate: "\(label) did not complete authentication within \(limit)"
            case .open: "\(label) is connected but did not open a channel within \(limit); its sshd may be hanging"
            case .command: "the command on \(label) did not end within \(limit); it may still be running there"
            }
        self.fail(SSHError(.timedOut(phase), what))
    }
}
