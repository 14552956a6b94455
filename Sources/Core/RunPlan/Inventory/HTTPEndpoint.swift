// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The credentials, headers, TLS settings and proxy for probes and requests under one URL prefix.
package struct HTTPEndpoint: Hashable, Sendable, Codable {
    /// A scheme, a host, a port and an optional path; the host `*` stands for the host of any node.
    package var url: String
    package var username: String?
    /// Read for each request, like ``token``.
    package var password: SecretSource?
    /// A bearer token.
    package var token: SecretSource?
    /// Secret values are references; see ``ConfiguredSecrets``.
    package var headers: [String: String] = [:]
    /// A PEM file of certificate authorities to trust instead of the system's.
    package var authorities: String?
    private var certificate: String?
    private var key: String?
    private var serverName: String?
    /// The URL of a proxy; its password is a reference.
    package var proxy: String?

    package init(url: String) {
        self.url = url
    }

    /// The parsed ``url``, and whether its host is `*`; `nil` if it is invalid.
    package var prefix: (url: WebURL, isForAllNodes: Bool)? {
        // `*` is not a valid host, so a name takes its place for parsing.
        let named = self.url.replacing("://*", with: "://node", maxReplacements: 1)
        guard let url = WebURL(named), named == self.url || url.host == "node" else {
            return nil
        }
        return (url, named != self.url)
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
        case username = "username"
        case password = "password"
        case token = "token"
        case headers = "headers"
        case authorities = "authorities"
        case certificate = "certificate"
        case key = "key"
        case serverName = "serverName"
        case proxy = "proxy"
    }
}

extension Inventory {
    /// Returns the URL of a path on a node's port, with `https` if only such an endpoint applies to it.
    package func url(of node: Node, port: UInt16, path: String) -> String {
        let place = "\(WebURL.bracketed(node.host)):\(port)\(path)"
        let isEncrypted = self.endpoint(for: "https://\(place)") != nil && self.endpoint(for: "http://\(place)") == nil
        return "\(isEncrypted ? "https" : "http")://\(place)"
    }

    /// The endpoint that applies to a URL: a named host wins over `*`, then the longest path.
    ///
    /// Scheme, host and port must be equal, so credentials never reach another server.
    package func endpoint(for url: String) -> HTTPEndpoint? {
        guard let endpoints = self.endpoints, let url = WebURL(url) else {
            return nil
        }
        let path = url.target.prefix { $0 != "?" }.split(separator: "/")
        var best: (endpoint: HTTPEndpoint, rank: (Int, Int))?
        for endpoint in endpoints {
            guard let (prefix, isForAllNodes) = endpoint.prefix, prefix.isEncrypted == url.isEncrypted,
                prefix.port == url.port,
                isForAllNodes ? self.nodes.contains(where: { url.hasHost($0.host) }) : url.hasHost(prefix.host)
            else { continue }
            let segments = prefix.target.split(separator: "/")
            let rank = (isForAllNodes ? 0 : 1, segments.count)
            if path.starts(with: segments), best.map({ $0.rank < rank }) ?? true {
                best = (endpoint, rank)
            }
        }
        return best?.endpoint
    }
}
