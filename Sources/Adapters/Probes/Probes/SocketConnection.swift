// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One TCP connection for a request-reply protocol.
///
/// The type is noncopyable and every call is `mutating`, so requests cannot be interleaved, and the socket closes when
/// the value is destroyed. Any failure, including cancellation, closes the connection, because the amount of data
/// transferred is unknown. Later calls fail without sending.
package struct SocketConnection: ~Copyable {
    private let prober: SocketProber
    private let token: SocketToken
    /// The address and port as the caller wrote them.
    package let peer: String

    init(prober: SocketProber, token: SocketToken, peer: String) {
        self.prober = prober
        self.token = token
        self.peer = peer
    }

    deinit {
        self.prober.close(self.token)
    }

    /// Passes the bytes to the kernel.
    ///
    /// Only a response proves that they arrived.
    package mutating func send(_ bytes: [UInt8], timeout: Duration) async throws(SocketFailure) {
        _ = try await self.perform(send: bytes, readLimit: 0, until: .connected, timeout: timeout)
    }

    /// Reads exactly `count` bytes.
    ///
    /// The count bounds memory use, so the caller must validate a count that came from the peer.
    package mutating func receive(_ count: Int, timeout: Duration) async throws(SocketFailure) -> [UInt8] {
        try await self.perform(send: [], readLimit: count, until: .bytes(count), timeout: timeout)
    }

    /// Sends a request and reads an exact number of response bytes, as one driver job.
    package mutating func exchange(
        _ bytes: [UInt8],
        receiving count: Int,
        timeout: Duration
    ) async throws(SocketFailure) -> [UInt8] {
        try await self.perform(send: bytes, readLimit: count, until: .bytes(count), timeout: timeout)
    }

    /// Sends a request and reads the first bytes that arrive, for a protocol whose replies have no length.
    package mutating func exchange(
        _ bytes: [UInt8],
        receivingUpTo limit: Int,
        timeout: Duration
    ) async throws(SocketFailure) -> [UInt8] {
        try await self.perform(send: bytes, readLimit: limit, until: .anyBytes, timeout: timeout)
    }

    /// Closes the connection immediately.
    package consuming func close() {}

    private mutating func perform(
        send: [UInt8],
        readLimit: Int,
        until: SocketExchange.End,
        timeout: Duration
    ) async throws(SocketFailure) -> [UInt8] {
        let request = SocketExchange(
            address: "",
            port: 0,
            send: send,
            readLimit: readLimit,
            until: until,
            timeout: timeout
        )
        let reply = await self.prober.perform(request, at: self.token, keepsSocket: true).reply
        guard reply.outcome == .completed else { throw SocketFailure(outcome: reply.outcome, peer: self.peer) }
        return reply.bytes
    }
}
