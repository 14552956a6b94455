// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
import Synchronization

/// The values of Vault and Consul, behind a cache.
package protocol ExternalSecrets: Sendable {
    /// Returns a value from the cache without waiting.
    func cached(_ key: ExternalKey) throws(SecretReading.Problem) -> Secret<String>

    /// Waits until the server has been asked for a value once; with `retrying`, a failed request is repeated.
    func fetch(_ key: ExternalKey, retrying: Bool) async

    /// Returns the line of a valid certificate; it may block, so it needs a thread of its own.
    func certificate(for request: CertificateRequest) throws(SecretReading.Problem) -> String
}

extension SecretReading {
    private static let installed = Mutex<(any ExternalSecrets)?>(nil)

    /// The servers of the configuration in effect, which belong to the process like its environment.
    package static var external: (any ExternalSecrets)? {
        get { self.installed.withLock { $0 } }
        set { self.installed.withLock { $0 = newValue } }
    }

    /// Reads a secret that the configuration may not mention, and so may not be in the cache yet.
    package static func fetch(_ source: SecretSource, retrying: Bool = false) async throws(Problem) -> Secret<String> {
        if case .external(let key) = source {
            await self.external?.fetch(key, retrying: retrying)
        }
        return try self.read(source)
    }

    static func cached(_ key: ExternalKey) throws(Problem) -> Secret<String> {
        guard let external = self.external else {
            throw Problem(message: "'${\(key.name)}' needs the section '\(key.section)' in the configuration")
        }
        return try external.cached(key)
    }

    /// Returns the line of a certificate from Vault; it may block, so it needs a thread of its own.
    package static func certificate(for request: CertificateRequest) throws(Problem) -> String {
        guard let external = self.external else {
            throw Problem(message: "the configuration has no section 'vault'")
        }
        return try external.certificate(for: request)
    }
}
