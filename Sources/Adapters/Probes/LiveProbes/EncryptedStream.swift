// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Probes
import RunPlan
import RunVocabulary

/// A byte stream over TLS, to a broker or a ZooKeeper server.
struct EncryptedStream: ByteStream {
    private let connection: TLSConnection
    private let peer: String

    /// Connects, and verifies the server's certificate.
    init(
        _ address: String,
        _ port: UInt16,
        _ encryption: TLSOptions,
        _ timeout: Duration,
        _ prober: SocketProber
    ) async throws(TransferError) {
        let start = ContinuousClock.now
        let deadline = start + timeout
        self.peer = "\(WebURL.bracketed(address)):\(port)"
        switch await prober.silence(at: address, port: port, within: timeout) {
        case .unreachable(let reason)?: throw TransferError(.unreachable, reason, host: address)
        case let outcome?: throw TransferError(.timedOut, "\(self.peer): \(outcome)", host: address)
        case nil: break
        }
        let handshake = TLSHandshake(
            address: address,
            port: port,
            name: encryption.serverName,
            timeout: timeout,
            trustedAuthorities: encryption.authorities
        )
        let identity = encryption.certificate.map { TLSConnection.Identity(certificate: $0, key: encryption.key ?? $0) }
        do throws(TransferError) {
            self.connection = try await TLSConnection.open(handshake, as: identity)
        } catch {
            let failure = await prober.confirming(error, at: address, port: port, by: deadline)
            prober.record(failure.outcome(in: .connect), after: .now - start, at: address, port: port)
            throw failure
        }
        prober.record(.completed, after: .now - start, at: address, port: port)
    }

    func exchange(_ bytes: [UInt8], receiving count: Int, timeout: Duration) async throws(SocketFailure) -> [UInt8] {
        do throws(TransferError) {
            return try await self.connection.exchange(bytes, receiving: count, timeout: timeout)
        } catch {
            throw SocketFailure(outcome: error.outcome(in: .reply), peer: self.peer)
        }
    }

    func exchange(_ bytes: [UInt8], receivingUpTo limit: Int, timeout: Duration) async throws(SocketFailure) -> [UInt8]
    {
        do throws(TransferError) {
            return try await self.connection.exchange(bytes, receiving: 0...limit, timeout: timeout)
        } catch {
            throw SocketFailure(outcome: error.outcome(in: .reply), peer: self.peer)
        }
    }
}

extension TransferError {
    /// Converts the error to the equivalent socket outcome.
    func outcome(in phase: SocketReply.Phase) -> SocketReply.Outcome {
        switch self.code {
        case .refused: .refused
        case .timedOut: .timedOut(phase: self.delay == .server ? .reply : phase)
        case .nameNotFound: .nameNotFound
        case .connectionLost: .endedEarly
        case .cancelled: .cancelled
        default: .unreachable(self.message)
        }
    }
}
