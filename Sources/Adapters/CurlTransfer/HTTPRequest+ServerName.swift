// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Requests to a server whose certificate has another name than the URL's host.
extension HTTPRequest {
    /// The libcurl settings for a server name, which libcurl takes only from the URL.
    struct NamedRoute {
        /// The URL with the server name as its host.
        let url: String
        /// The `CONNECT_TO` entry that leads to the original host.
        let connectTo: String
        /// The original host and port, for the `Host` header.
        let authority: String
    }

    private static let scheme = "https://"
    private static let serverNameLimit = 253

    static func isServerName(_ text: String) -> Bool {
        (1...Self.serverNameLimit).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }

    /// `nil` unless the request uses TLS and has a server name.
    var namedRoute: NamedRoute? {
        guard let name = self.tls.serverName, let parts = self.encryptedPlace else {
            return nil
        }
        return NamedRoute(
            url: "\(self.url[..<parts.host.startIndex])\(name)\(self.url[parts.host.endIndex...])",
            connectTo: "::\(parts.host):",
            authority: String(parts.authority)
        )
    }

    /// The name in the `Host` header, if it differs from the URL's host and no server name is set.
    var virtualHost: String? {
        guard self.tls.serverName == nil, let host = self.encryptedPlace?.host,
            let header = self.headers.first(where: { $0.name.lowercased() == "host" })
        else {
            return nil
        }
        let name = String(header.value.prefix { $0 != ":" })
        return Self.isServerName(name) && name.lowercased() != host.lowercased() ? name : nil
    }

    /// The host of an `https` URL as it is written, without and with the port.
    private var encryptedPlace: (host: Substring, authority: Substring)? {
        guard self.url.prefix(Self.scheme.count).lowercased() == Self.scheme else {
            return nil
        }
        var authority = self.url.dropFirst(Self.scheme.count).prefix { !"/?#".contains($0) }
        if let at = authority.lastIndex(of: "@") { authority = authority[at...].dropFirst() }
        guard let bracket = authority.firstIndex(of: "]") else {
            return (authority.prefix { $0 != ":" }, authority)
        }
        return (authority[...bracket], authority)
    }
}
