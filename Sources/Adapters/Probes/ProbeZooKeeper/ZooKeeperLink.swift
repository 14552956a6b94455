// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// Opens a TLS connection to a server's `secureClientPort`.
package typealias ZooKeeperDial =
    @Sendable (_ address: String, _ port: UInt16, _ timeout: Duration, SocketProber) async throws(SocketFailure) ->
    any ByteStream

/// A connection to a client port, with or without TLS.
struct ZooKeeperLink: ~Copyable {
    /// `nil` if `stream` is used.
    private var socket: SocketConnection?
    private let stream: (any ByteStream)?
    let peer: String

    static func open(
        _ address: String,
        _ port: UInt16,
        dial: ZooKeeperDial?,
        _ timeout: Duration,
        _ prober: SocketProber
    ) async throws(SocketFailure) -> ZooKeeperLink {
        let peer = address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)"
        if let dial {
            return ZooKeeperLink(socket: nil, stream: try await dial(address, port, timeout, prober), peer: peer)
        }
        let socket = try await prober.connect(to: address, port: port, timeout: timeout)
        return ZooKeeperLink(socket: consume socket, stream: nil, peer: peer)
    }

    /// Sends a request and reads an exact number of response bytes.
    mutating func exchange(
        _ bytes: [UInt8],
        receiving count: Int,
        timeout: Duration
    ) async throws(SocketFailure) -> [UInt8] {
        if let stream = self.stream {
            return try await stream.exchange(bytes, receiving: count, timeout: timeout)
        }
        return try await self.socket?.exchange(bytes, receiving: count, timeout: timeout) ?? []
    }
}

extension SocketExchange {
    /// Performs the exchange over TLS, reading until the server closes the connection.
    func perform(dialing dial: ZooKeeperDial, using prober: SocketProber) async -> SocketReply {
        let start = ContinuousClock.now
        var received: [UInt8] = []
        var outcome = SocketReply.Outcome.tooLong
        do throws(SocketFailure) {
            let stream = try await dial(self.address, self.port, self.timeout, prober)
            while received.count <= self.readLimit {
                let part = try await stream.exchange(
                    received.isEmpty ? self.send : [],
                    receivingUpTo: self.readLimit + 1 - received.count,
                    timeout: start + self.timeout - .now
                )
                guard !part.isEmpty else {
                    outcome = .completed
                    break
                }
                received += part
            }
        } catch {
            outcome = error.outcome
        }
        // In TLS 1.3 a server rejects a client's certificate only after the client has finished the handshake.
        if received.isEmpty, outcome == .endedEarly || outcome == .completed {
            outcome = .unreachable(
                "the server closed the TLS connection without an answer; check the client certificate in 'zookeeper_tls'"
            )
        }
        return SocketReply(outcome: outcome, bytes: received, totalDuration: .now - start)
    }
}
