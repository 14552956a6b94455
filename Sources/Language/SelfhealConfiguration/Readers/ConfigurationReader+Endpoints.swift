// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

/// `endpoints:`: the credentials, headers, TLS settings and proxy of HTTP probes and requests.
extension ConfigurationReader {
    /// Every probe and request searches the list.
    static let endpointLimit = 1_000

    /// `nil` if there are none, so that the stored inventory stays the same.
    func endpoints(_ root: inout MappingReader) -> [HTTPEndpoint]? {
        let nodes = root.elements("endpoints", "a list of endpoints") ?? []
        if nodes.count > Self.endpointLimit {
            let problem = "there are more than \(Self.endpointLimit) endpoints"
            self.sink.report(.badEndpoint(problem, at: nodes[Self.endpointLimit].span, help: "use '*' for all nodes"))
        }
        var seen: Set<String> = []
        let endpoints = nodes.compactMap { node -> HTTPEndpoint? in
            guard let endpoint = self.endpoint(node), let (url, isForAllNodes) = endpoint.prefix else {
                return nil
            }
            let path = url.target.split(separator: "/").joined(separator: "/")
            if !seen.insert("\(url.isEncrypted) \(isForAllNodes) \(url.host.lowercased()) \(url.port) \(path)").inserted
            {
                let span = node["url"]?.span ?? node.span
                self.sink.report(.badEndpoint("another endpoint has the same URL", at: span, help: "merge the two"))
            }
            return endpoint
        }
        return endpoints.isEmpty ? nil : endpoints
    }

    private func endpoint(_ node: YAMLNode) -> HTTPEndpoint? {
        guard var reader = MappingReader(node, what: "an endpoint", keys: .endpoint, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let url = reader.requiredText(
            "url",
            because: "add the URL prefix that the endpoint applies to: url: https://prometheus.example.com"
        )
        var endpoint = HTTPEndpoint(url: url?.value ?? "")
        self.readCredentials(&reader, into: &endpoint)
        for (name, node) in reader.named("headers", "a mapping of names to strings") ?? [] {
            endpoint.headers[name.value] = reader.text(node, name.value)?.value
            self.checkHeader(name, hasCredentials: endpoint.password != nil || endpoint.token != nil)
        }
        endpoint.tls = self.clientTLS(&reader)
        if let proxy = reader.text("proxy") {
            endpoint.proxy = proxy.value
            let parts = proxy.value.split(separator: "://", maxSplits: 1)
            if parts.count != 2 || !["http", "https", "socks5", "socks5h"].contains(parts[0])
                || WebURL("http://\(parts[1])") == nil
            {
                let help = "write http://HOST:PORT; https://, socks5:// and socks5h:// also work"
                self.sink.report(.badEndpoint("the proxy is not a valid URL", at: proxy.span, help: help))
            }
        }
        guard let url else {
            return nil
        }
        guard let prefix = endpoint.prefix?.url, !prefix.hasUserInfo, !url.value.contains(where: "?# ".contains) else {
            let help =
                "write http(s)://HOST[:PORT][/PATH], with an IPv6 address in brackets or '*' for all nodes; "
                + "credentials have their own keys"
            self.sink.report(.badEndpoint("the endpoint's URL is not a valid prefix", at: url.span, help: help))
            return nil
        }
        return endpoint
    }

    private func readCredentials(_ reader: inout MappingReader, into endpoint: inout HTTPEndpoint) {
        let (username, password, token) = (reader.text("username"), reader.text("password"), reader.text("token"))
        endpoint.username = username?.value
        endpoint.password = password.flatMap { self.secretSource($0, "a password") }
        endpoint.token = token.flatMap { self.secretSource($0, "a token") }
        if let token, username != nil || password != nil {
            let help = "keep 'token' for a bearer token, or 'username' and 'password' for basic authentication"
            self.sink.report(.badEndpoint("the endpoint has two kinds of credentials", at: token.span, help: help))
        } else if let given = username ?? password, username == nil || password == nil {
            let help = "add '\(username == nil ? "username" : "password")'"
            self.sink.report(
                .badEndpoint("basic authentication needs a user and a password", at: given.span, help: help)
            )
        }
    }

    private func checkHeader(_ name: Spanned<String>, hasCredentials: Bool) {
        let isValid = name.value.utf8.allSatisfy { Characters.isLetterOrDigit($0) || "-_.".utf8.contains($0) }
        let lowercased = name.value.lowercased()
        if name.value.isEmpty || !isValid {
            let help = "use letters, digits, '-', '_' and '.'"
            self.sink.report(.badEndpoint("'\(name.value)' is not a valid header name", at: name.span, help: help))
        } else if ["content-length", "transfer-encoding"].contains(lowercased)
            || hasCredentials && lowercased == "authorization"
        {
            self.sink.report(.badEndpoint("Selfheal sets the header '\(name.value)'", at: name.span, help: "remove it"))
        }
    }
}
