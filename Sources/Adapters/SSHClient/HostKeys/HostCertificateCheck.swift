// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// Validates a host certificate by OpenSSH's rules.
enum HostCertificateCheck {
    /// Seconds since 1970.
    static var now: UInt64 { UInt64(clamping: time(nil)) }

    /// Returns `nil` if the certified key may be trusted for `host`.
    static func refusal(of certificate: SSHCertificate, for host: SSHHost, _ pins: HostKeyPins) -> SSHError? {
        func refusal(_ code: SSHError.Code, _ problem: String) -> SSHError {
            SSHError(code, "the host certificate of \(host.label) \(problem)")
        }
        let file = "'\(host.knownHosts ?? "")'"
        guard let authority = pins.authorities.first(where: { $0.blob == certificate.authority }) else {
            let signer = (try? SSHPublicKey(blob: certificate.authority))?.fingerprint ?? "an unsupported key"
            return refusal(
                .unknownHostKey,
                "is signed by \(signer), which \(file) does not list as @cert-authority for it"
            )
        }
        if let revoked = [certificate.key, authority].first(where: pins.revoked.contains) {
            return refusal(
                .revokedHostKey,
                "relies on \(revoked.fingerprint), which \(file) marks as revoked; issue a new one"
            )
        }
        guard SignatureCheck.isValid(certificate.signature, of: certificate.signedBytes, by: authority) else {
            return refusal(
                .changedHostKey,
                "has an invalid signature, or one with SHA-1 or an RSA key below 2048 bits; sign it again"
            )
        }
        guard certificate.isForHost else {
            return refusal(.unknownHostKey, "is a user certificate; sign the key with 'ssh-keygen -h'")
        }
        guard !certificate.hasCriticalOptions else {
            return refusal(
                .unknownHostKey,
                "has critical options, which are not defined for hosts; sign it without '-O'"
            )
        }
        if let problem = certificate.validityProblem(at: Self.now) {
            return refusal(.unknownHostKey, "\(problem); renew it, or check this machine's clock")
        }
        if certificate.principals.isEmpty, host.requiresPrincipals {
            return refusal(
                .unknownHostKey,
                "has no principals, which 'require_host_principals' refuses; sign it again with 'ssh-keygen -h -n \(host.address)'"
            )
        }
        guard certificate.principals.isEmpty || KnownHosts.isNamed(host.address, by: certificate.principals) else {
            let names = SSHHost.printable(certificate.principals.joined(separator: ", "), limit: 200)
            return refusal(
                .changedHostKey,
                "is for \(names), not for '\(host.address)'; use one of these as the address, or add it as a principal"
            )
        }
        return nil
    }
}
