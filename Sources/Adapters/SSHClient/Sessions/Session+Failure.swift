// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
internal import Glibc

extension Session {
    /// The reason that a connection never opened.
    struct Failure {
        var error: SSHError
        /// Whether a retry may succeed.
        var isRetriable: Bool

        init(error: SSHError, isRetriable: Bool) {
            self.error = error
            self.isRetriable = isRetriable
        }

        init(_ message: String, _ code: SSHError.Code, isRetriable: Bool = false) {
            self.init(error: SSHError(code, message), isRetriable: isRetriable)
        }
    }

    func notConnected(_ failure: SystemFailure?) -> Failure {
        let label = self.pool.host.label
        switch failure?.errno {
        case nil, ETIMEDOUT:
            return self.timedOut(in: .connect)
        case ECONNREFUSED:
            return Failure("\(label) refused the connection; check that sshd is running there", .connectionRefused)
        case EMFILE, ENFILE:
            // Descriptors become free as other commands end.
            return Failure(
                "Selfheal has no file descriptor left to connect to \(label); raise its limit (LimitNOFILE, ulimit -n)",
                .overloaded,
                isRetriable: true
            )
        default:
            let reason = failure?.text ?? ""
            return Failure("\(label) cannot be reached: \(reason); check network and routes", .unreachable)
        }
    }

    func handshakeFailed(_ reason: String) -> Failure {
        let label = self.pool.host.label
        guard !reason.hasPrefix("kex error") else {
            return Failure(
                "\(label) and Selfheal have no algorithm in common (\(reason)); update the host's OpenSSH",
                .handshakeFailed
            )
        }
        return Failure(
            "\(label) closed the connection during the SSH handshake (\(reason)); check its sshd log and "
                + "MaxStartups",
            .handshakeFailed,
            isRetriable: true
        )
    }

    /// sshd disconnects if PAM refuses the account, after it has sent the reason as a banner.
    func closedAtLogin(_ reason: String, banner: String?) -> Failure {
        guard let banner else {
            return self.handshakeFailed(reason)
        }
        let host = self.pool.host
        return Failure(
            "\(host.label) closed the connection while user '\(host.user)' was logging in (\(reason)); "
                + "the host said: '\(banner)'; check the account and the sshd log there",
            .authenticationRefused,
            isRetriable: true
        )
    }

    func notAuthenticated(_ reason: String, banner: String?) -> Failure {
        let host = self.pool.host
        let said = banner.map { "; the host said: '\($0)'" } ?? ""
        let key =
            switch host.identity {
            case .keyFile(let path, _): "the key '\(path)'"
            case .agent(_, let key): "the agent's key \(key.fingerprint)"
            }
        if let advice = self.prepared.certificateAdvice {
            return Failure(
                "\(host.label) refused user '\(host.user)' with \(key) (\(reason))\(said); \(advice)",
                .authenticationRefused
            )
        }
        return Failure(
            """
            \(host.label) refused user '\(host.user)' with \(key) (\(reason))\(said); \
            check that the public key is in the user's authorized_keys there
            """,
            .authenticationRefused
        )
    }

    func timedOut(in phase: SSHError.Phase) -> Failure {
        let label = self.pool.host.label
        let limit = self.pool.host.connectTimeout.inSeconds
        let message =
            switch phase {
            case .handshake: "\(label) accepted the connection but did not finish the SSH handshake within \(limit)"
            case .authenticate: "\(label) did not complete authentication within \(limit)"
            case .queue, .resolve, .connect, .open, .command:
                "\(label) did not respond within \(limit); check that it is up and the port is reachable"
            }
        return Failure(message, .timedOut(phase))
    }
}
