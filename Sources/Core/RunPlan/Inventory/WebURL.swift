// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The parts of an `http://` or `https://` URL that decide where a request goes.
package struct WebURL: Hashable, Sendable {
    package let isEncrypted: Bool
    /// Whether a user or a password precedes the host.
    package let hasUserInfo: Bool
    /// A name or an address, without brackets.
    package let host: String
    package let port: UInt16
    /// The path and the query, starting with a slash.
    package let target: String

    /// Fails for another scheme, an empty host, an invalid port, or an IPv6 address without brackets.
    package init?(_ text: String) {
        guard let scheme = ["http://", "https://"].first(where: { text.utf8.starts(with: $0.utf8) }) else {
            return nil
        }
        let rest = text.utf8.dropFirst(scheme.utf8.count).prefix { $0 != UInt8(ascii: "#") }
        let authority = rest.prefix { !"/?".utf8.contains($0) }
        let userInfoEnd = authority.lastIndex(of: UInt8(ascii: "@"))
        var place = Substring(userInfoEnd.map { authority[$0...].dropFirst() } ?? authority)
        self.isEncrypted = scheme == "https://"
        self.hasUserInfo = userInfoEnd != nil
        if place.hasSuffix(":") { place.removeLast() }
        let hasPort = place.contains(":") && !place.hasSuffix("]")
        guard let parts = HostAndPort(hasPort ? String(place) : "\(place):\(self.isEncrypted ? 443 : 80)") else {
            return nil
        }
        // RFC 6874 writes the zone of an IPv6 address as `%25eth0`.
        self.host = place.hasPrefix("[") ? parts.host.replacing("%25", with: "%", maxReplacements: 1) : parts.host
        self.port = parts.port
        let target = String(decoding: rest[authority.endIndex...], as: UTF8.self)
        self.target = target.hasPrefix("/") ? target : "/\(target)"
    }

    /// Whether the URL names this host, ignoring case.
    package func hasHost(_ host: String) -> Bool {
        self.host.lowercased() == host.lowercased()
    }

    /// The host as a URL writes it: an IPv6 address gets brackets.
    package static func bracketed(_ host: String) -> String {
        self.isIPv6(host) ? "[\(host.replacing("%", with: "%25"))]" : host
    }

    /// A value that is inserted after `prefix`, with brackets if it is an IPv6 address in the place of a URL's host.
    ///
    /// `beforePort` says that the text is a `HOST:PORT` address, and that more of it follows the value.
    package static func inserting(_ value: String, after prefix: String, beforePort: Bool = false) -> String {
        if beforePort, prefix.isEmpty, self.isIPv6(value) {
            return "[\(value)]"
        }
        guard prefix.hasSuffix("://") || prefix.hasSuffix("@"), let slashes = prefix.firstRange(of: "://"),
            prefix[..<slashes.lowerBound].allSatisfy(\.isLetter),
            !prefix[slashes.upperBound...].contains(where: { "/?# ".contains($0) })
        else {
            return value
        }
        return self.bracketed(value)
    }

    /// Whether a value has escapes, all of them valid, and no delimiter that an encoder would have replaced.
    package static func isEncoded(_ value: String, keeping kept: String) -> Bool {
        let escapes = value.split(separator: "%", omittingEmptySubsequences: false).dropFirst()
        return !escapes.isEmpty && escapes.allSatisfy { $0.prefix(2).count { $0.isASCII && $0.isHexDigit } == 2 }
            && !value.contains { $0.isWhitespace || "#&/?".contains($0) && !kept.contains($0) }
    }

    /// Whether the text is an IPv6 address without brackets, with or without a zone.
    package static func isIPv6(_ text: String) -> Bool {
        let address = text.prefix { $0 != "%" }
        let groups = address.split(separator: ":")
        let endsInIPv4 = groups.last?.split(separator: ".").count(where: { UInt8($0) != nil }) == 4
        let count = groups.count + (endsInIPv4 ? 1 : 0)
        return (address.contains("::") ? count < 8 : count == 8)
            && (!address.hasSuffix(":") || address.hasSuffix("::"))
            && groups.dropLast(endsInIPv4 ? 1 : 0).allSatisfy { $0.count <= 4 && $0.allSatisfy(\.isHexDigit) }
    }
}

extension WebURL {
    /// Percent-encodes all but the unreserved characters of RFC 3986.
    package static func escaped(_ text: String) -> String {
        let digits = Array("0123456789ABCDEF".utf8)
        var bytes: [UInt8] = []
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"),
                UInt8(ascii: "~"):
                bytes.append(byte)
            default: bytes += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
