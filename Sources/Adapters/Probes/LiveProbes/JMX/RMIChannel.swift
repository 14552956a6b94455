// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import JMXWire
import Probes

/// The reason that an exchange with a JVM failed.
enum RMIFailure: Error, Hashable, CustomStringConvertible {
    case socket(SocketReply.Outcome)
    /// A failure of TLS, or of a connection that uses it.
    case encryption(String)
    /// The port answered the plain greeting with a TLS alert.
    case needsTLS
    case notRMI
    case wire(WireError)
    /// The JVM's answer ends the probe, for the reason in the text.
    case rejected(String)

    var description: String {
        switch self {
        case .socket(let outcome): "\(outcome)"
        case .encryption(let text): "\(text); check 'jmx: { tls: { ca_file, certificate, key } }'"
        case .needsTLS: "the port speaks TLS, and the JVM's registry says that it does not"
        case .notRMI: "the port does not speak RMI"
        case .wire(let error): "\(error)"
        case .rejected(let text): text
        }
    }
}

/// Opens JRMP connections, all to one configured host.
struct RMIDialer {
    let host: String
    let prober: SocketProber
    let authorities: String?
    let identity: TLSConnection.Identity?
    var serverName: String?

    func open(
        _ port: UInt16,
        usingTLS: Bool,
        by deadline: ContinuousClock.Instant
    ) async throws(RMIFailure) -> RMIChannel {
        let channel = RMIChannel(port: port)
        if usingTLS {
            let handshake = TLSHandshake(
                address: self.host,
                port: port,
                name: self.serverName,
                timeout: deadline - .now,
                trustedAuthorities: self.authorities
            )
            do throws(TransferError) {
                channel.encrypted = try await TLSConnection.open(handshake, as: self.identity)
            } catch {
                throw RMIFailure(error)
            }
        } else {
            do throws(SocketFailure) {
                channel.socket = try await self.prober.connect(to: self.host, port: port, timeout: deadline - .now)
            } catch {
                throw .socket(error.outcome)
            }
        }
        try await channel.greet(by: deadline)
        return channel
    }
}

/// One JRMP connection, which carries one call at a time and closes when it is released.
final class RMIChannel {
    /// The most pieces in which one reply may arrive, because it is parsed again after each.
    private static let pieceLimit = 512
    private static let pieceSize = 64 << 10

    let port: UInt16
    fileprivate var socket: SocketConnection?
    fileprivate var encrypted: TLSConnection?
    /// Messages without a reply, which are sent with the next call.
    private var pending: [UInt8] = []

    var usesTLS: Bool { self.encrypted != nil }

    fileprivate init(port: UInt16) {
        self.port = port
    }

    fileprivate func greet(by deadline: ContinuousClock.Instant) async throws(RMIFailure) {
        switch try await self.exchange(RemoteCall.greeting, by: deadline, parse: GreetingReply.init(parsing:)) {
        case .accepted: self.pending = RemoteCall.clientEndpoint
        case .tls: throw .needsTLS
        case .otherProtocol: throw .notRMI
        }
    }

    /// Makes a call; after a failure, the channel must not be used again.
    func call(
        _ request: [UInt8],
        isVoid: Bool = false,
        by deadline: ContinuousClock.Instant
    ) async throws(RMIFailure) -> RemoteReply {
        try await self.exchange(request, by: deadline) { bytes throws(WireError) in
            try RemoteReply(parsing: bytes, isVoid: isVoid)
        }
    }

    /// Acknowledges a reply; a failure only makes the JVM release its objects later.
    func acknowledge(_ reply: RemoteReply, by deadline: ContinuousClock.Instant) async {
        let message = RemoteCall.acknowledge(reply)
        _ = try? await self.encrypted?.exchange(message, receiving: 0, timeout: deadline - .now)
        try? await self.socket?.send(message, timeout: deadline - .now)
    }

    private func exchange<Reply>(
        _ request: [UInt8],
        by deadline: ContinuousClock.Instant,
        parse: ([UInt8]) throws(WireError) -> Reply
    ) async throws(RMIFailure) -> Reply {
        var unsent = self.pending + request
        self.pending = []
        var received: [UInt8] = []
        for _ in 0..<Self.pieceLimit {
            guard deadline > .now else { throw .socket(.timedOut(phase: .reply)) }
            received += try await self.piece(after: unsent, timeout: deadline - .now)
            unsent = []
            do throws(WireError) {
                return try parse(received)
            } catch {
                guard error == .incomplete else { throw .wire(error) }
            }
        }
        throw .wire(.tooLarge("\(Self.pieceLimit) pieces"))
    }

    private func piece(after bytes: [UInt8], timeout: Duration) async throws(RMIFailure) -> [UInt8] {
        if let encrypted = self.encrypted {
            do throws(TransferError) {
                return try await encrypted.exchange(bytes, receiving: 1...Self.pieceSize, timeout: timeout)
            } catch {
                throw RMIFailure(error)
            }
        }
        do throws(SocketFailure) {
            return try await self.socket?.exchange(bytes, receivingUpTo: Self.pieceSize, timeout: timeout) ?? []
        } catch {
            throw .socket(error.outcome)
        }
    }
}

extension RMIFailure {
    fileprivate init(_ error: TransferError) {
        switch error.code {
        case .refused: self = .socket(.refused)
        case .timedOut: self = .socket(.timedOut(phase: .reply))
        case .cancelled: self = .socket(.cancelled)
        default: self = .encryption(error.message)
        }
    }
}
