// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
import KubernetesAPI
package import RunPlan
package import RunVocabulary
package import SecretSources

extension HTTPRequest {
    /// Adds the settings of the request's endpoint, or directs a request for the Kubernetes API to the configured server.
    ///
    /// - Returns: The secrets that the request now holds, for masking the reply.
    package mutating func apply(
        settingsOf inventory: Inventory?,
        secrets: ConfiguredSecrets
    ) async throws(SecretReading.Problem) -> [Secret<String>] {
        let endpoint = inventory?.endpoint(for: self.url)
        let hasCredentials = self.headers.contains { $0.name.lowercased() == "authorization" }
        guard endpoint == nil, !hasCredentials, let access = inventory?.kubernetes,
            self.url.hasPrefix("\(KubernetesAccess.serviceURL)/")
        else {
            return try self.apply(endpoint, secrets: secrets)
        }
        do throws(KubernetesError) {
            let login = try await KubernetesLogin(access, secrets: secrets)
            let path = self.url.dropFirst(KubernetesAccess.serviceURL.count)
            login.authorize(&self, path: path)
            return login.secrets
        } catch {
            throw SecretReading.Problem(message: error.message)
        }
    }
}
