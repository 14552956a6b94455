// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The result of a remote command.
///
/// Exactly one of ``exitStatus`` and ``signal`` is set. If the server reports neither, the command is in doubt, which
/// is an error.
package struct SSHCommandResult: Hashable, Sendable {
    package var exitStatus: Int32?
    /// The signal that ended the command, without `SIG`: `KILL`, `TERM`.
    package var signal: String?
    package var standardOutput: [UInt8]
    package var standardError: [UInt8]
    /// Whether either stream exceeded the output limit.
    ///
    /// The excess is read and discarded, so the command is unaffected.
    package var outputTruncated: Bool
    /// The total time, including queueing and connecting.
    package var duration: Duration
    /// Whether the command prompted again after the password of its ``SSHPasswordPrompt``.
    package var wasPasswordRefused = false

    package var succeeded: Bool { self.exitStatus == 0 }

    package init(
        exitStatus: Int32?,
        signal: String?,
        standardOutput: [UInt8],
        standardError: [UInt8],
        outputTruncated: Bool,
        duration: Duration
    ) {
        self.exitStatus = exitStatus
        self.signal = signal
        self.standardOutput = standardOutput
        self.standardError = standardError
        self.outputTruncated = outputTruncated
        self.duration = duration
    }
}

/// Output as it arrives, for showing progress.
package struct SSHOutputChunk: Hashable, Sendable {
    package enum Stream: String, Hashable, Sendable {
        case standardOutput
        case standardError
    }

    package var stream: Stream
    package var bytes: [UInt8]

    package init(stream: Stream, bytes: [UInt8]) {
        self.stream = stream
        self.bytes = bytes
    }
}

/// A client's statistics.
package struct SSHCounters: Hashable, Sendable {
    /// Connections that completed authentication.
    package var sessionsOpened = 0
    /// Opened connections that have since closed, for any reason.
    package var sessionsClosed = 0
    /// Connections that failed before authentication completed.
    package var connectsFailed = 0
    /// Commands whose request was sent.
    package var commandsSent = 0
    /// Channels that a server refused because of its limit.
    package var channelsRefused = 0
    /// Commands that were moved to another connection because theirs died before they were sent.
    package var commandsMoved = 0

    package init() {}
}
