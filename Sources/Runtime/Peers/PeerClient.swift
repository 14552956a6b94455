// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import HTTPService
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import Synchronization

/// Sends signed requests to the listeners of other instances.
final class PeerClient: Sendable {
    let configuration: @Sendable () -> SelfhealConfiguration
    let view: @Sendable () -> InstanceView
    private let session = Base64.text((0..<12).map { _ in UInt8.random(in: .min ... .max) })
    private let requests = Atomic(0)
    private let tls = TLSFileCache<ClientTLS>()

    init(configuration: @escaping @Sendable () -> SelfhealConfiguration, view: @escaping @Sendable () -> InstanceView) {
        self.configuration = configuration
        self.view = view
    }

    /// Sends a request, and waits for the head of its answer.
    func send(
        _ request: HTTPRequest,
        to instance: Instance,
        caller: PeerClaim.Caller? = nil,
        user: PeerClaim.User? = nil,
        silence: Duration
    ) async throws(HTTPCall.Failure) -> PeerAnswer {
        let view = self.view()
        guard let url = instance.url.flatMap({ WebURL($0) }) else {
            let text = "it has no address; give it 'http.listen' and an entry in 'high_availability.cluster.nodes'"
            throw HTTPCall.Failure(text, mayHaveArrived: false)
        }
        let claim = PeerClaim(
            receiver: instance.id,
            term: Int64(clamping: view.term),
            session: self.session,
            number: self.requests.add(1, ordering: .relaxed).newValue,
            request: PeerClaim.digest(of: request),
            caller: caller,
            user: user
        )
        guard let key = view.peerKey, let text = try? Base64.text(JSONEncoding.encode(claim).bytes) else {
            throw HTTPCall.Failure("the instances' key has not been read from the store yet", mayHaveArrived: false)
        }
        let signer = PeerSigner(key: key)
        let signature = signer.signature(of: text)
        var request = request
        request.headers.append(HTTPHeader(PeerClaim.header, "\(text) \(signature)"))
        let call = try await HTTPCall(
            request,
            host: url.host,
            port: Int(url.port),
            tls: try self.tls(for: url),
            silence: silence
        )
        return try await PeerAnswer(of: call, signer: signer.answering(signature)) { self.view().term != view.term }
    }

    private func tls(for url: WebURL) throws(HTTPCall.Failure) -> ClientTLS? {
        let configuration = self.configuration()
        let files = configuration.http?.tls
        guard url.isEncrypted else {
            guard files == nil else {
                throw HTTPCall.Failure("it serves plain HTTP; give every instance 'http.tls'", mayHaveArrived: false)
            }
            return nil
        }
        do {
            return try self.tls.value(for: configuration) {
                try ClientTLS(
                    authorities: [files?.certificate, files?.clientAuthorities].compactMap { $0 },
                    identity: files.flatMap { $0.requiresClientCertificate ? ($0.certificate, $0.key) : nil },
                    requiresTLS13: configuration.network.minTLSVersion == .v13,
                    cipherSuites: configuration.network.cipherSuites
                )
            }
        } catch {
            throw HTTPCall.Failure("http.tls: \(error)", mayHaveArrived: false)
        }
    }
}
