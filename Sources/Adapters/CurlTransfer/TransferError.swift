// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The reason that a request or mail got no complete response.
///
/// An HTTP status of 500 is an ``HTTPResponse`` and not an error. A mail server's refusal is an error, because there is
/// no receipt.
package struct TransferError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The connection was refused.
        case refused
        /// The network path failed, so the state of the server is unknown.
        case unreachable
        case timedOut
        case nameNotFound
        /// TLS could not be established, or the server is not trusted.
        case tlsFailed
        case authenticationFailed
        /// The mail server rejected the mail with this reply code.
        case rejected(status: Int)
        /// The answer, or the message, exceeds its limit.
        case tooLarge
        case cancelled
        case badURL
        /// The request is invalid, for example because of a line break in a header, no recipient, or a lone LF in a
        /// mail.
        case badRequest
        /// The connection ended before the answer did.
        case connectionLost
        /// The other side does not speak the protocol.
        case malformedReply
        /// Too many transfers are waiting already.
        case overloaded
        case other
    }

    package var code: Code
    /// A description of the error and what an operator can do about it, including the target.
    ///
    /// It never contains a password, a header, or more of a URL than its scheme, host and port.
    package var message: String
    /// Scheme, host and port, or a socket's path; empty if the URL could not be read.
    package var host: String
    /// Whether trying again, unchanged, might succeed.
    package var isRetriable: Bool
    /// Whether the peer may have acted on the request although no response arrived.
    ///
    /// If this is `false`, a retry cannot cause a duplicate.
    package var requestMayHaveArrived: Bool
    /// Whether the server closed the connection in an orderly way, but its response was missing, short or garbled.
    package var isResponseBroken = false
    /// Whether a mail server offers none of the mechanisms that were allowed for the login.
    var lacksMechanism = false
    /// The place at which the time of a transfer with the code `timedOut` has passed.
    package internal(set) var delay = Delay.network

    package enum Delay: Hashable, Sendable {
        /// Most of the time has passed here, before the transfer began.
        case queue
        case network
        /// The server itself has accepted the connection.
        case server
    }

    package init(
        _ code: Code,
        _ message: String,
        host: String = "",
        isRetriable: Bool = false,
        requestMayHaveArrived: Bool = false
    ) {
        self.code = code
        self.message = message
        self.host = host
        self.isRetriable = isRetriable
        self.requestMayHaveArrived = requestMayHaveArrived
    }

    package var description: String { self.message }
}

extension TransferError {
    static func cancelled(_ host: String, requestMayHaveArrived: Bool) -> Self {
        Self(
            .cancelled,
            "the transfer to \(host) was cancelled",
            host: host,
            requestMayHaveArrived: requestMayHaveArrived
        )
    }

    static func stopped(_ host: String, requestMayHaveArrived: Bool = false) -> Self {
        Self(
            .cancelled,
            "the transfer to \(host) ended because Selfheal is shutting down",
            host: host,
            requestMayHaveArrived: requestMayHaveArrived
        )
    }

    static func overloaded(_ host: String, waiting: Int) -> Self {
        Self(
            .overloaded,
            "the transfer to \(host) was not started: \(waiting) transfers are already waiting",
            host: host,
            isRetriable: true
        )
    }

    static func overloaded(_ host: String, inProgress: Int) -> Self {
        Self(
            .overloaded,
            "the mail to \(host) was not sent: \(inProgress) mails are already in progress",
            host: host,
            isRetriable: true
        )
    }

    static func outOfMemory(_ host: String) -> Self {
        Self(.other, "libcurl has no memory for a transfer to \(host)", host: host)
    }

    static func waitedTooLong(_ host: String) -> Self {
        var error = Self(
            .timedOut,
            "the transfer to \(host) timed out in the queue, because too many others are in progress",
            host: host,
            isRetriable: true
        )
        error.delay = .queue
        return error
    }
}
