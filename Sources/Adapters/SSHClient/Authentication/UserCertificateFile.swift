// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc
import SystemIO

/// The certificate next to a private key, in `KEY-cert.pub`.
///
/// As in OpenSSH, the key is still offered if this file is unusable.
struct UserCertificateFile {
    private static let byteLimit = 2 * SSHCertificate.byteLimit

    private(set) var certificate: SSHCertificate?
    /// A hint to show if the server refuses the login, or `nil` if there is no such file.
    private(set) var advice: String?

    /// Takes the certificate from an issuer in place of the file.
    init(from issuer: SSHCertificateIssuer) {
        switch issuer.issue() {
        case .issued(let line):
            self.certificate = SSHCertificate(line: line)
            self.advice = self.certificate?.advice(naming: "its certificate from \(issuer.name)")
        case .unavailable(let reason): self.advice = "it has no certificate from \(issuer.name): \(reason)"
        }
    }

    init(besideKey keyPath: String) {
        let path = "\(keyPath)-cert.pub"
        let file = OwnedDescriptor(number: unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY))
        guard file.number >= 0 else {
            let failure = SystemFailure(errno: errno)
            self.advice = failure.errno == ENOENT ? nil : "its certificate '\(path)' cannot be opened: \(failure.text)"
            return
        }
        var bytes = [UInt8](repeating: 0, count: Self.byteLimit)
        let count = unsafe read(file.number, &bytes, Self.byteLimit)
        self.certificate = SSHCertificate(line: String(decoding: bytes.prefix(max(count, 0)), as: UTF8.self))
        self.advice =
            self.certificate?.advice(naming: "its certificate '\(path)'")
            ?? "'\(path)' is not an OpenSSH certificate and was not offered; issue it again with 'ssh-keygen -s'"
    }
}

extension SSHCertificate {
    /// Returns the likely reason that a server refused this user certificate.
    func advice(naming name: String) -> String {
        if let problem = self.validityProblem(at: HostCertificateCheck.now) {
            return "\(name) \(problem); renew it"
        }
        let names = SSHHost.printable(self.principals.joined(separator: ", "), limit: 200)
        return
            "check that \(name) (principals: \(names)) is for this key and user, and that TrustedUserCAKeys there lists its authority"
    }
}
