// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One exchange with a TCP port: connect, send, read until the end condition, and close.
package struct SocketExchange: Hashable, Sendable {
    /// The condition that completes the exchange.
    package enum End: Hashable, Sendable {
        /// The peer closed its side.
        case end
        /// The connection is established and all bytes were passed to the kernel.
        ///
        /// Nothing is read.
        case connected
        /// Exactly this many bytes arrived; bytes beyond them are left unread.
        case bytes(Int)
        /// At least one byte arrived; bytes beyond the read limit are left unread.
        case anyBytes
    }

    /// The default read limit, which is fifty times the longest `mntr` output.
    package static let defaultReadLimit = 1 << 20

    /// The maximum read limit.
    package static let maxReadLimit = 1 << 30

    /// A numeric IPv4 or IPv6 address, or a name.
    package var address: String
    package var port: UInt16
    package var send: [UInt8]
    package var readLimit: Int
    package var until: End
    /// The total timeout, including the wait for a free socket.
    package var timeout: Duration

    package init(
        address: String,
        port: UInt16,
        send: [UInt8] = [],
        readLimit: Int = Self.defaultReadLimit,
        until: End = .end,
        timeout: Duration
    ) {
        self.address = address
        self.port = port
        self.send = send
        self.readLimit = readLimit
        self.until = until
        self.timeout = timeout
    }
}

/// The result of an exchange.
///
/// An unhealthy target is a result and not an error, so nothing is thrown.
package struct SocketReply: Hashable, Sendable {
    /// How the exchange ended.
    ///
    /// Only ``completed`` and ``refused`` say something definite about the target. Everything else leaves it
    /// unknown, and a caller must not turn it into "down".
    package enum Outcome: Hashable, Sendable {
        case completed
        /// The host answered that nothing listens there.
        case refused
        /// No answer within the time allowed.
        case timedOut(phase: Phase)
        /// The network failed, with the kernel's reason.
        case unreachable(String)
        /// The peer broke the connection instead of closing it.
        case reset
        /// The peer closed before the promised number of bytes, or before everything was sent.
        case endedEarly
        /// The reply exceeded the read limit.
        ///
        /// The bytes up to the limit are kept.
        case tooLong
        /// The name service says that the name does not exist.
        case nameNotFound
        /// The name service failed, with its reason.
        case lookupFailed(String)
        /// The calling task was cancelled.
        case cancelled
        /// Nothing was sent because of a local problem.
        ///
        /// The text gives the reason and the fix.
        case notTried(String)
        /// Nothing was sent because this process had no socket or thread for it.
        case overloaded(String)
    }

    /// The phase in which the timeout occurred.
    package enum Phase: String, Hashable, Sendable {
        case lookup
        case connect
        case reply
    }

    package var outcome: Outcome
    /// The bytes that were read, even if the exchange failed partway.
    package var bytes: [UInt8]
    /// From the first packet to the established connection, or `nil` if there never was one.
    package var connectDuration: Duration?
    /// From the call to the reply.
    package var totalDuration: Duration

    package init(outcome: Outcome, bytes: [UInt8] = [], connectDuration: Duration? = nil, totalDuration: Duration) {
        self.outcome = outcome
        self.bytes = bytes
        self.connectDuration = connectDuration
        self.totalDuration = totalDuration
    }
}

extension SocketReply.Outcome: CustomStringConvertible {
    package var description: String {
        switch self {
        case .completed: "completed"
        case .refused: "connection refused"
        case .timedOut(.lookup): "the name lookup timed out"
        case .timedOut(.connect): "the connection timed out"
        case .timedOut(.reply): "connected, but the response timed out"
        case .unreachable(let reason): "unreachable: \(reason)"
        case .reset: "connection reset by the peer"
        case .endedEarly: "the peer closed the connection too early"
        case .tooLong: "the response exceeds the read limit"
        case .nameNotFound: "no such host name"
        case .lookupFailed(let reason): "unreachable: the name could not be looked up: \(reason)"
        case .cancelled: "cancelled"
        case .notTried(let reason), .overloaded(let reason): "not tried: \(reason)"
        }
    }
}
