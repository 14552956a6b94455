// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
import SystemIO

/// Authenticates a host by its certificate.
///
/// The certificate is fetched over a separate connection and cached by the driver. Every session validates it again,
/// and refetches it if it has become invalid or the host presents another key.
extension Session {
    private static let readSize = 16_384

    /// The host's pinned keys, preceded by the key of its cached certificate if that is valid.
    var pins: HostKeyPins {
        var pins = self.prepared.pins
        if !pins.authorities.isEmpty, let certificate = self.driver.hostCertificates[self.host.unlocated],
            HostCertificateCheck.refusal(of: certificate, for: self.host, pins) == nil
        {
            pins.accepted.insert(certificate.key, at: 0)
            pins.preferredType = certificate.key.type
        }
        return pins
    }

    /// Whether fetching the certificate could make an unknown key acceptable.
    var mayFetchCertificate: Bool { !self.prepared.pins.authorities.isEmpty && !self.hasFetchedCertificate }

    func startFetchingCertificate(over socket: ClientSocket) {
        self.hasFetchedCertificate = true
        self.certificateFetch = HostCertificateFetch()
        self.state = .handshaking
        self.watch(socket.descriptor, for: .read)
        self.send(HostCertificateFetch.opening, over: socket)
    }

    func continueFetchingCertificate() {
        guard let socket = self.socket else { return }
        var bytes = [UInt8](repeating: 0, count: Self.readSize)
        socket.acknowledgeQuickly()
        let count = unsafe recv(socket.descriptor, &bytes, Self.readSize, 0)
        guard count >= 0 || (errno != EAGAIN && errno != EINTR) else { return }
        switch count > 0 ? self.certificateFetch?.receive(bytes.prefix(count)) : nil {
        case nil: self.end(self.handshakeFailed("no host certificate was received"))
        case .failed(let reason): self.end(self.handshakeFailed(reason))
        case .send(let reply): self.send(reply, over: socket)
        case .done(let certificate): self.judge(certificate)
        }
    }

    /// Drops the connection and makes a new one, within the same connect timeout.
    func reconnect() {
        self.unwatch()
        self.connection?.disconnect()
        self.connection = nil
        self.certificateFetch = nil
        self.socket = nil
        self.tunnel?.close()
        self.tunnel = nil
        self.nextAddress = max(self.nextAddress - 1, 0)
        self.state = .connecting
        self.begin()
    }

    private func judge(_ certificate: SSHCertificate?) {
        guard let certificate else {
            let error = SSHError(
                .unknownHostKey,
                """
                \(self.host.label) has no host certificate, and its key is not pinned; \
                set HostCertificate in its sshd_config, or add its key to '\(self.host.knownHosts ?? "")'
                """
            )
            self.end(Failure(error: self.keyRefusal ?? error, isRetriable: false))
            return
        }
        if let refusal = HostCertificateCheck.refusal(of: certificate, for: self.host, self.prepared.pins) {
            self.end(Failure(error: refusal, isRetriable: false))
            return
        }
        self.driver.remember(certificate, of: self.host.unlocated)
        self.reconnect()
    }

    /// These few bytes always fit into a new socket's buffer.
    private func send(_ bytes: [UInt8], over socket: ClientSocket) {
        guard !bytes.isEmpty else { return }
        if unsafe Glibc.send(socket.descriptor, bytes, bytes.count, CInt(MSG_NOSIGNAL)) != bytes.count {
            self.end(self.handshakeFailed("the request for its host certificate could not be sent"))
        }
    }
}

extension Driver {
    private static let hostCertificateLimit = 10_000

    fileprivate func remember(_ certificate: SSHCertificate, of host: SSHHost) {
        if self.hostCertificates.count >= Self.hostCertificateLimit {
            self.hostCertificates.removeAll()
        }
        if certificate.principals.isEmpty {
            self.mailbox.noteCertificateWithoutPrincipals(of: host, limit: Self.hostCertificateLimit)
        }
        self.hostCertificates[host] = certificate
    }
}
