// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import ProbeKafka
import Probes
import RunPlan
import RunVocabulary
import SecretSources

/// Converts the configured Kafka access settings.
extension LiveProbeRunner {
    func kafkaAccess(_ access: RunPlan.KafkaAccess?) throws(SecretReading.Problem) -> ProbeKafka.KafkaAccess {
        var found = ProbeKafka.KafkaAccess()
        if let encryption = access?.encryption {
            let authorities = encryption.authorities ?? self.trustedAuthorities
            let identity = encryption.certificate.map {
                TLSConnection.Identity(certificate: $0, key: encryption.key ?? $0)
            }
            found.dial = { [prober = self.prober] endpoint, timeout throws(KafkaProblem) in
                try await EncryptedStream.open(endpoint, timeout, trusting: authorities, as: identity, prober: prober)
            }
        }
        if let login = access?.login, let mechanism = KafkaLogin.Mechanism(rawValue: login.mechanism.rawValue) {
            found.login = KafkaLogin(
                mechanism,
                user: login.user,
                password: try SecretReading.read(login.password),
                keys: self.kafkaKeys
            )
        }
        return found
    }
}

/// A Kafka byte stream over TLS.
private struct EncryptedStream: KafkaStream {
    let connection: TLSConnection
    let peer: String

    static func open(
        _ endpoint: KafkaEndpoint,
        _ timeout: Duration,
        trusting authorities: String?,
        as identity: TLSConnection.Identity?,
        prober: SocketProber
    ) async throws(KafkaProblem) -> EncryptedStream {
        let deadline = ContinuousClock.now + timeout
        let handshake = TLSHandshake(
            address: endpoint.address,
            port: endpoint.port,
            timeout: timeout,
            trustedAuthorities: authorities
        )
        do throws(TransferError) {
            return EncryptedStream(
                connection: try await TLSConnection.open(handshake, as: identity),
                peer: endpoint.text
            )
        } catch {
            let error = await prober.confirming(error, at: endpoint.address, port: endpoint.port, by: deadline)
            let reason: KafkaProblem.Reason =
                error.code == .tlsFailed ? .encryption(error.message) : .connection(error.outcome(in: .connect))
            throw KafkaProblem(reason: reason, peer: endpoint.text, action: "connect")
        }
    }

    func exchange(
        _ bytes: [UInt8],
        receiving count: Int,
        timeout: Duration
    ) async throws(SocketFailure) -> [UInt8] {
        do throws(TransferError) {
            return try await self.connection.exchange(bytes, receiving: count, timeout: timeout)
        } catch {
            throw SocketFailure(outcome: error.outcome(in: .reply), peer: self.peer)
        }
    }
}

extension TransferError {
    /// Converts the error to the equivalent socket outcome.
    fileprivate func outcome(in phase: SocketReply.Phase) -> SocketReply.Outcome {
        switch self.code {
        case .refused: .refused
        case .timedOut: .timedOut(phase: phase)
        case .nameNotFound: .nameNotFound
        case .connectionLost: .endedEarly
        case .cancelled: .cancelled
        default: .unreachable(self.message)
        }
    }
}
