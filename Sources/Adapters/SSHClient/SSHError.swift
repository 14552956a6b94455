// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The reason that a command has no result.
///
/// A command that ran and failed is an ``SSHCommandResult``, not an error.
package struct SSHError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The host's configuration is invalid.
        case invalidHost
        /// The command is empty, too long, or contains a zero byte.
        case invalidCommand
        /// No key is pinned, so the host cannot be authenticated.
        case unknownHostKey
        /// The host presented another key of a type that is pinned.
        case changedHostKey
        /// The host presented a key of a type for which none is pinned.
        case hostKeyTypeNotPinned
        /// The host presented a key that the known-hosts file has marked as revoked.
        case revokedHostKey
        /// The known-hosts file cannot be read or understood.
        case knownHostsUnusable
        /// The ssh-agent does not respond or does not have the key.
        case agentUnavailable
        case authenticationRefused
        case keyFileUnreadable
        case nameNotFound
        case unreachable
        case connectionRefused
        /// The TCP connection opened but the handshake failed: the server is not SSH, has no common algorithm, or
        /// disconnected.
        case handshakeFailed
        case timedOut(Phase)
        /// The connection was lost while the command was running.
        case connectionLost
        /// The server would not open a channel, or would not run commands.
        case channelRefused
        /// The limit of unfinished commands was reached.
        case overloaded
        case cancelled
        case shutDown
    }

    /// The phase that a command had reached.
    package enum Phase: String, Hashable, Sendable {
        /// Waiting for a channel.
        case queue
        /// Resolving the name and reading the key file.
        case resolve
        /// The TCP connection.
        case connect
        /// The version and key exchange, up to the host key.
        case handshake
        case authenticate
        /// Connected; the channel is not open yet.
        case open
        /// The command was sent.
        case command
    }

    package var code: Code
    /// A description of the error and what an operator can do about it, including the host.
    package var message: String
    /// Whether the command's request was sent, so that it may have run or may still be running.
    ///
    /// `false` guarantees that nothing was sent, or that the server reported not starting it. Recovery relies on this
    /// to repeat a command.
    package var commandMayHaveStarted: Bool
    /// The result of a key scan, whose connection always ends with an error.
    var scannedKey: ScannedHostKey?

    package init(_ code: Code, _ message: String, commandMayHaveStarted: Bool = false) {
        self.code = code
        self.message = message
        self.commandMayHaveStarted = commandMayHaveStarted
    }

    package var description: String { self.message }

    /// Whether trying again later, unchanged, might succeed.
    ///
    /// Says nothing about whether a repetition is safe: see ``commandMayHaveStarted``.
    package var isRetriable: Bool {
        switch self.code {
        case .nameNotFound, .unreachable, .connectionRefused, .handshakeFailed, .timedOut, .connectionLost,
            .channelRefused, .overloaded:
            true
        case .invalidHost, .invalidCommand, .unknownHostKey, .changedHostKey, .hostKeyTypeNotPinned, .revokedHostKey,
            .knownHostsUnusable, .agentUnavailable, .authenticationRefused, .keyFileUnreadable, .cancelled, .shutDown:
            false
        }
    }
}
