// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CurlTransfer
package import RunPlan
package import RunVocabulary
import SecretSources

/// The reason that the Kubernetes API gave no usable answer.
package struct KubernetesError: Error, Sendable {
    package let message: String
    /// Whether the server may have acted on the request.
    package var mayHaveArrived = false

    package init(_ message: String, mayHaveArrived: Bool = false) {
        self.message = message
        self.mayHaveArrived = mayHaveArrived
    }
}

/// The API server's address and the credentials for one request.
package struct KubernetesLogin: Sendable {
    var url: String
    var token: Secret<String>?
    var authorities: String?
    var identity: TLSConnection.Identity?
    var serverName: String?
    var proxy: String?
    /// The configured secrets in the URL.
    private var secretsInURL: [Secret<String>] = []

    init(url: String) {
        self.url = url
    }

    /// Reads the current credentials, which rotate.
    package init(_ access: KubernetesAccess, secrets: ConfiguredSecrets) async throws(KubernetesError) {
        if let path = access.kubeconfig {
            self = try await Kubeconfig(path: path).login(context: access.context)
            return
        }
        self.init(url: Self.serverOfThisPod(for: access) ?? access.url)
        (self.authorities, self.serverName) = (access.authorities, access.tls.serverName)
        self.identity = access.tls.certificate.map { .init(certificate: $0, key: access.tls.key ?? $0) }
        var used: [Secret<String>] = []
        do throws(ConfiguredSecrets.Missing) {
            self.url = try secrets.reveal(self.url, used: &used)
            self.secretsInURL = used
        } catch {
            throw KubernetesError(error.message)
        }
        self.token = try access.token.map(Self.token)
    }

    /// The address that the kubelet gives each pod, which works without cluster DNS.
    private static func serverOfThisPod(for access: KubernetesAccess) -> String? {
        guard access.url == KubernetesAccess.serviceURL, let host = SecretReading.variable("KUBERNETES_SERVICE_HOST")
        else {
            return nil
        }
        return "https://\(WebURL.bracketed(host)):\(SecretReading.variable("KUBERNETES_SERVICE_PORT") ?? "443")"
    }

    static func token(from source: SecretSource) throws(KubernetesError) -> Secret<String> {
        do throws(SecretReading.Problem) {
            // Inside a pod, the service account's token file is readable by all users.
            return try SecretReading.read(source, evenIfExposed: true)
        } catch {
            let isOutside = source == KubernetesAccess.inCluster.token
            let remedy = isOutside ? "; outside a pod, set 'kubernetes: { kubeconfig: PATH }'" : ""
            throw KubernetesError("the Kubernetes token is unavailable: \(error.message)\(remedy)")
        }
    }

    /// The secrets that an authorized request holds, for masking the reply.
    package var secrets: [Secret<String>] {
        self.secretsInURL + (self.token.map { [$0] } ?? [])
    }

    /// Directs a request to a path of the API, and adds the credentials.
    package func authorize(_ request: inout HTTPRequest, path: some StringProtocol) {
        var base = self.url[...]
        while base.hasSuffix("/") { base = base.dropLast() }
        request.url = "\(base)\(path)"
        request.tls = TLSOptions(
            authorities: self.authorities,
            certificate: self.identity?.certificate,
            key: self.identity?.key,
            serverName: self.serverName
        )
        request.proxy = self.proxy.map { .url($0) } ?? .direct
        if let token = self.token {
            request.headers.append(HTTPHeader("Authorization", "Bearer \(token.reveal())"))
        }
    }
}
