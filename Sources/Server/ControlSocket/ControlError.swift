// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A communication error on the control socket.
package struct ControlError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// There is no socket, so no engine is running in this directory.
        case noEngine
        /// The socket exists but has no listener, because an engine exited without removing it.
        case staleSocket
        /// The socket belongs to another user.
        case forbidden
        /// The engine ended, or closed the connection, before it had answered.
        case engineGone
        /// No answer within the time allowed.
        case timedOut
        /// The other side rejected the request with a reason, such as its size or too many connections.
        case refused
        /// A frame that is larger than agreed, or an answer of the wrong shape.
        case malformed
        /// A system call failed.
        case system
        /// The caller was cancelled.
        case cancelled
    }

    package var code: Code
    /// A description of the error and what an operator can do about it, including the path.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package var description: String { self.message }
}

/// The size and time limits of both sides.
package struct ControlLimits: Hashable, Sendable {
    package var requestBytes = 256 << 10
    package var frameBytes = 16 << 20
    /// The maximum number of concurrent clients.
    ///
    /// Further ones get a refusal and are disconnected.
    package var connections = 64
    /// The time allowed for sending one request, from the connection or the previous reply.
    package var requestTime = Duration.seconds(10)
    /// The time that a client may stall while reading a reply.
    package var replyTime = Duration.seconds(10)
    /// The number of bytes queued for one client before its producer must wait.
    package var outboxBytes = 1 << 20

    package init() {}
}
