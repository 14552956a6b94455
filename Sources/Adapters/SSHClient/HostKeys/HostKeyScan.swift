// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// The key that a host presented, compared with its pinned keys.
package struct ScannedHostKey: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        case pinned
        /// No key is pinned for the host.
        case new
        /// Another key is pinned, or this one is revoked; the text describes the conflict.
        case refused(String)
    }

    package let key: SSHPublicKey
    package let state: State
}

extension SSHClient {
    /// Returns the key that a host presents, and disconnects before authentication.
    ///
    /// The host's identity is not used. Its jump hosts must be pinned, because the scan logs in to them.
    package func scanKey(of host: SSHHost, timeout: Duration) async throws(SSHError) -> ScannedHostKey {
        var host = host.withoutMissingKnownHosts
        host.jumps = host.jumps.map(\.withoutMissingKnownHosts)
        host.connectTimeout = timeout
        host.isKeyScan = true
        do throws(SSHError) {
            // The request only opens the connection. A scan never authenticates, so the command cannot be sent.
            _ = try await self.run(":", on: host, timeout: timeout * 2)
        } catch {
            guard let scanned = error.scannedKey else { throw error }
            return scanned
        }
        throw SSHError(.handshakeFailed, "\(host.label) presented no host key")
    }
}

extension SSHHost {
    /// The host's name in a known-hosts file.
    package var knownHostsName: String {
        self.port == 22 ? self.address.lowercased() : "[\(self.address.lowercased())]:\(self.port)"
    }

    /// The host without a known-hosts file that the first scan has yet to create.
    fileprivate var withoutMissingKnownHosts: SSHHost {
        var host = self
        if let path = self.knownHosts, unsafe access(path, F_OK) != 0, errno == ENOENT {
            host.knownHosts = nil
        }
        return host
    }
}

extension HostKeyCheck {
    /// Returns the error that ends a scan's connection and carries its result.
    static func endOfScan(_ connection: Connection, _ pins: HostKeyPins, refusal: SSHError?) -> SSHError {
        var end = refusal ?? SSHError(.cancelled, "the connection was opened only to read the host key")
        guard let key = try? connection.serverKey() else { return end }
        let isNew = pins.accepted.isEmpty && pins.authorities.isEmpty && !pins.revoked.contains(key)
        end.scannedKey = ScannedHostKey(key: key, state: refusal.map { isNew ? .new : .refused($0.message) } ?? .pinned)
        return end
    }
}
