// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// `kafka1:9093`, `10.0.0.1:53` or `[2001:db8::1]:9093`.
package struct HostAndPort: Hashable, Sendable {
    /// Without the brackets.
    package let host: String
    package let port: UInt16

    /// Fails if the text lacks a host or a port, has port zero, or contains a space.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":") else {
            return nil
        }
        let digits = text[text.index(after: colon)...]
        // The integer parser would accept a sign, which a port must not have.
        guard digits.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let port = UInt16(digits), port > 0 else {
            return nil
        }
        var host = text[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            return nil
        }
        self.init(host: String(host), port: port)
    }

    /// Fails if the host is empty or invalid.
    package init?(host: String, port: UInt16) {
        guard !host.isEmpty, Self.isHost(host) else {
            return nil
        }
        self.host = host
        self.port = port
    }

    /// Whether the text is free of characters that a URL or a resolver would interpret.
    private static func isHost(_ text: String) -> Bool {
        text.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "-"), UInt8(ascii: "_"),
                UInt8(ascii: ":"), UInt8(ascii: "%"):
                true
            default: false
            }
        }
    }
}
