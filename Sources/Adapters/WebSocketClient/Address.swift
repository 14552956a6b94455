// Selfheal
// SPDX-License-Identifier: Apache-2.0

import FoundationEssentials

/// The parts of a server's or a proxy's URL.
struct Address: Sendable {
    private static let ports = ["ws": 80, "wss": 443, "http": 80]

    let scheme: String
    /// A name or an IP address, without brackets.
    let host: String
    let port: Int
    /// The path and the query.
    let target: String
    /// `user:password`, if the URL has them.
    let login: String?

    init?(_ text: String) {
        guard let url = URLComponents(string: text), let scheme = url.scheme, let standard = Self.ports[scheme],
            let host = url.host, !host.isEmpty, host.utf8.allSatisfy({ $0 > 0x20 }),
            (1...65_535).contains(url.port ?? standard)
        else {
            return nil
        }
        self.scheme = scheme
        self.host = host.filter { $0 != "[" && $0 != "]" }
        self.port = url.port ?? standard
        self.target =
            (url.percentEncodedPath.isEmpty ? "/" : url.percentEncodedPath)
            + (url.percentEncodedQuery.map { "?\($0)" } ?? "")
        self.login = url.user.map { "\($0):\(url.password ?? "")" }
    }

    private var bracketedHost: String { self.host.utf8.contains(UInt8(ascii: ":")) ? "[\(self.host)]" : self.host }
    var authority: String { "\(self.bracketedHost):\(self.port)" }
    var hostHeader: String { self.port == Self.ports[self.scheme] ? self.bracketedHost : self.authority }

    /// Returns the proxy for this server, following curl's variables unless one is configured.
    func proxy(configured: String?, environment: [String: String]) throws(WebSocketError) -> Address? {
        func variable(_ names: String...) -> String? {
            names.compactMap { environment[$0] }.first { !$0.isEmpty }
        }
        let exceptions = (variable("no_proxy", "NO_PROXY") ?? "").split { $0 == "," || $0 == " " }.map {
            $0.drop { $0 == "." }
        }
        let isExcepted = exceptions.contains { $0 == "*" || $0 == self.host || self.host.hasSuffix(".\($0)") }
        let own = self.scheme == "wss" ? variable("https_proxy", "HTTPS_PROXY") : variable("http_proxy")
        guard let url = configured ?? (isExcepted ? nil : own ?? variable("all_proxy", "ALL_PROXY")), !url.isEmpty
        else {
            return nil
        }
        guard let proxy = Address(url.split(separator: "://").count > 1 ? url : "http://\(url)"), proxy.scheme == "http"
        else {
            throw WebSocketError("a WebSocket needs an http:// proxy; set 'proxy' to one, or to 'none'")
        }
        return proxy
    }
}
