// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The address and credentials of the Kubernetes API.
package struct KubernetesAccess: Hashable, Sendable, Codable {
    /// The API's name inside every cluster.
    ///
    /// Requests and probes for it go to the configured server.
    package static let serviceURL = "https://kubernetes.default.svc"
    private static let serviceAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

    /// The service account of the pod in which Selfheal runs.
    package static let inCluster = Self(
        url: serviceURL,
        token: .file("\(serviceAccount)/token"),
        authorities: "\(serviceAccount)/ca.crt"
    )

    /// The base URL without a path, such as `https://10.96.0.1:443`.
    package var url: String
    /// The token, which is read again for each request because service account tokens rotate hourly.
    package var token: SecretSource?
    /// A PEM file of certificate authorities to trust instead of the system's.
    package var authorities: String?
    private var certificate: String?
    private var key: String?
    private var serverName: String?
    /// A kubeconfig file, which replaces the other settings and is read for each request.
    package var kubeconfig: String?
    /// The context of ``kubeconfig``, or `nil` for its current one.
    package var context: String?

    package init(url: String, token: SecretSource? = nil, authorities: String? = nil) {
        self.url = url
        self.token = token
        self.authorities = authorities
    }

    package init(kubeconfig: String, context: String?) {
        self.url = ""
        self.kubeconfig = kubeconfig
        self.context = context
    }

    /// The TLS settings, which are stored as separate fields.
    package var tls: TLSOptions {
        get {
            TLSOptions(
                authorities: self.authorities,
                certificate: self.certificate,
                key: self.key,
                serverName: self.serverName
            )
        }
        set {
            (self.authorities, self.serverName) = (newValue.authorities, newValue.serverName)
            (self.certificate, self.key) = (newValue.certificate, newValue.key)
        }
    }

    private enum CodingKeys: String, CodingKey {
        case url = "url"
        case token = "token"
        case authorities = "authorities"
        case certificate = "certificate"
        case key = "key"
        case serverName = "serverName"
        case kubeconfig = "kubeconfig"
        case context = "context"
    }
}
