// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibssh
internal import Synchronization
package import SystemIO

/// Runs commands on other machines over SSH.
///
/// Connections are opened on demand, shared by commands for the same ``SSHHost``, and closed when idle. One thread
/// drives them all, and no call blocks a thread.
///
/// Every host must present a key that is pinned in its ``SSHHost``. A host with any other key is refused before
/// authentication, and keys are never learned or written automatically.
package final class SSHClient: Sendable {
    package struct Configuration: Sendable {
        /// The maximum number of connections to one host, including those being opened.
        ///
        /// sshd drops connections at random once ten are unauthenticated (`MaxStartups`).
        package var sessionsPerHost = 8
        /// The number of commands that share one connection.
        ///
        /// sshd allows ten (`MaxSessions`).
        package var channelsPerSession = 8
        /// How long an idle connection is kept.
        ///
        /// With zero it is closed as soon as no command is waiting.
        package var idleTimeout = Duration.seconds(60)
        /// How long a server may take to close the channel of an abandoned command.
        ///
        /// After that the connection takes no new commands, because the server counts the channel as long as the
        /// command runs.
        package var closeGrace = Duration.seconds(2)
        /// How long a peer may fail to respond before its connections count as dead.
        package var deadPeerAfter = Duration.seconds(30)
        /// The maximum number of unfinished commands.
        ///
        /// Further ones are refused, not queued.
        package var commandLimit = 10_000
        /// Looks up a name, and may block.
        package var lookup: @Sendable (String) -> NameLookup = {
            NameLookup.resolve($0, port: 0, limit: SSHHost.addressLimit)
        }

        package init() {}
    }

    /// The maximum command length, which is Linux's limit for the single argument that the login shell receives.
    package static let commandByteLimit = 131_071

    private let configuration: Configuration
    private let mailbox: Mailbox
    private let locator: HostLocator

    /// Starts the driver's thread.
    package init(_ configuration: Configuration = Configuration()) throws(SSHError) {
        guard let mailbox = Mailbox(), let poller = Poller(), let timer = DeadlineTimer() else {
            throw SSHError(.overloaded, "Selfheal has no file descriptors left; raise its limit (ulimit -n)")
        }
        LibraryGate.prepare()
        self.configuration = configuration
        self.mailbox = mailbox
        self.locator = HostLocator(resolver: NameResolver(lookup: configuration.lookup))
        let isStarted = BackgroundThread.start(name: "ssh.driver") {
            // The driver is created and destroyed inside the gate. It leaves the gate while it waits.
            LibraryGate.enter()
            Driver(configuration, mailbox, poller, timer).run()
            LibraryGate.leave()
        }
        guard isStarted else {
            throw SSHError(.overloaded, "Selfheal cannot start another thread; raise its limit (ulimit -u)")
        }
    }

    deinit {
        self.mailbox.close()
    }

    /// Runs `command` through the user's login shell and waits for it to end.
    ///
    /// - Parameters:
    ///   - command: The text for the login shell. Build it with `ShellWords`.
    ///   - host: The host to run it on.
    ///   - standardInput: The command's input, followed by end of file.
    ///   - passwordPrompt: A password that the command may ask for first.
    ///   - timeout: The total time limit, including queueing and connecting. A command that was sent and then times out
    ///     keeps running, because closing its channel does not end it.
    ///   - outputLimit: The number of bytes to keep of each stream. The rest is read and dropped.
    ///   - streamsAllOutput: Whether `onOutput` also sees the output beyond `outputLimit`.
    ///   - onOutput: Called in order with output as it arrives, on the driver's thread. It must be fast and must not
    ///     block.
    ///   - objection: Called on the same thread once connected, just before the command is sent. Returning a reason
    ///     prevents sending.
    /// - Returns: The command's result, whether it succeeded or failed.
    /// - Throws: An ``SSHError`` if the result is unknown. The error says whether the command may have started.
    package func run(
        _ command: String,
        on host: SSHHost,
        standardInput: [UInt8] = [],
        passwordPrompt: SSHPasswordPrompt? = nil,
        timeout: Duration,
        outputLimit: Int = 1 << 20,
        streamsAllOutput: Bool = false,
        onOutput: (@Sendable (SSHOutputChunk) -> Void)? = nil,
        objection: (@Sendable () -> String?)? = nil
    ) async throws(SSHError) -> SSHCommandResult {
        try await self.run(
            Array(command.utf8),
            on: host,
            standardInput: standardInput,
            passwordPrompt: passwordPrompt,
            timeout: timeout,
            outputLimit: outputLimit,
            streamsAllOutput: streamsAllOutput,
            onOutput: onOutput,
            objection: objection
        )
    }

    /// Runs a command that is not text.
    package func run(
        _ command: [UInt8],
        on host: SSHHost,
        standardInput: [UInt8] = [],
        passwordPrompt: SSHPasswordPrompt? = nil,
        timeout: Duration,
        outputLimit: Int = 1 << 20,
        streamsAllOutput: Bool = false,
        onOutput: (@Sendable (SSHOutputChunk) -> Void)? = nil,
        objection: (@Sendable () -> String?)? = nil
    ) async throws(SSHError) -> SSHCommandResult {
        try host.validate()
        try Self.validate(command, for: host)
        let ticket = CommandTicket()
        let now = BootTime.now()
        let host = try await self.locate(host, forChange: false, timeout: timeout)
        let result: Result<SSHCommandResult, SSHError> = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let request = CommandRequest(
                    ticket: ticket,
                    host: host,
                    text: command,
                    standardInput: standardInput,
                    passwordPrompt: passwordPrompt,
                    submittedAt: now,
                    deadline: now + timeout,
                    outputLimit: max(outputLimit, 0),
                    streamsAllOutput: streamsAllOutput,
                    onOutput: onOutput,
                    objection: objection,
                    continuation: continuation
                )
                switch self.mailbox.submit(request, limit: self.configuration.commandLimit) {
                case nil: break
                case .full: continuation.resume(returning: .failure(self.overloaded))
                case .closed: continuation.resume(returning: .failure(Self.shutDown))
                }
            }
        } onCancel: {
            ticket.cancel()
            self.mailbox.post(.cancel(ticket))
        }
        return try result.get()
    }

    /// Returns the host tied to the machine that its name stands for now; commands for the result keep going there.
    ///
    /// For a change, no earlier lookup counts, and neither does an earlier tunnel to a name behind a jump host.
    package func locate(_ host: SSHHost, forChange isChange: Bool) async throws(SSHError) -> SSHHost {
        try host.validate()
        return try await self.locate(host.unlocated, forChange: isChange, timeout: host.connectTimeout)
    }

    private func locate(_ host: SSHHost, forChange isChange: Bool, timeout: Duration) async throws(SSHError) -> SSHHost
    {
        do {
            return try await self.locator.locate(host, forChange: isChange, timeout: timeout)
        } catch {
            self.mailbox.count { $0.connectsFailed += error.code == .cancelled ? 0 : 1 }
            throw error
        }
    }

    /// Makes later commands for this host and user log in again; running commands keep their connections.
    package func retireConnections(to host: SSHHost) {
        self.mailbox.post(.retire(host))
    }

    /// Ends all connections and commands, and returns once the thread has released them.
    package func shutDown() async {
        self.mailbox.close()
        await self.mailbox.waitForEnd()
    }

    package var counters: SSHCounters { self.mailbox.counters }

    /// Whether this client has trusted the host through a certificate without principals.
    package func hasCertificateWithoutPrincipals(_ host: SSHHost) -> Bool {
        self.mailbox.hasCertificateWithoutPrincipals(host)
    }

    /// The libssh version for `selfheal doctor`.
    ///
    /// It does not show which fixes a distribution has backported.
    package static var libraryVersion: String {
        unsafe ssh_version(0).map { unsafe String(cString: $0) } ?? "unknown"
    }

    private static func validate(_ command: [UInt8], for host: SSHHost) throws(SSHError) {
        guard !command.isEmpty else {
            throw SSHError(.invalidCommand, "the command for \(host.label) is empty")
        }
        guard command.count <= Self.commandByteLimit else {
            throw SSHError(
                .invalidCommand,
                """
                the command for \(host.label) has \(command.count) bytes, and the limit is \
                \(Self.commandByteLimit); send the long part as standard input
                """
            )
        }
        guard !command.contains(0) else {
            throw SSHError(
                .invalidCommand,
                "the command for \(host.label) contains a NUL byte, which cannot be passed as an argument"
            )
        }
    }

    private static let shutDown = SSHError(.shutDown, "Selfheal is shutting down")

    private var overloaded: SSHError {
        SSHError(
            .overloaded,
            "the limit of \(self.configuration.commandLimit) concurrent remote commands is reached; try again later"
        )
    }
}
