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
        if var encryption = access?.encryption {
            encryption.authorities = encryption.authorities ?? self.trustedAuthorities
            found.dial = { [prober = self.prober, encryption] endpoint, timeout throws(KafkaProblem) in
                do throws(TransferError) {
                    return try await EncryptedStream(endpoint.address, endpoint.port, encryption, timeout, prober)
                } catch {
                    let reason: KafkaProblem.Reason =
                        error.code == .tlsFailed ? .encryption(error.message) : .connection(error.outcome(in: .connect))
                    throw KafkaProblem(reason: reason, peer: endpoint.text, action: "connect")
                }
            }
        }
        guard let login = access?.login, let mechanism = KafkaLogin.Mechanism(rawValue: login.mechanism.rawValue) else {
            return found
        }
        guard login.isRefused != true else {
            throw SecretReading.Problem(
                message: "the login would be unencrypted; set 'kafka.tls' or 'kafka.sasl.allow_unencrypted'"
            )
        }
        let password = try login.password.map { source throws(SecretReading.Problem) in try SecretReading.read(source) }
        if let source = login.token {
            found.login = KafkaLogin(
                tokens: BearerTokens(
                    TokenRequest(source: source, client: login.user, secret: password, tls: login.tokenTLS)
                )
            )
        } else if let password {
            found.login = KafkaLogin(mechanism, user: login.user, password: password, keys: self.kafkaKeys)
        }
        return found
    }
}
