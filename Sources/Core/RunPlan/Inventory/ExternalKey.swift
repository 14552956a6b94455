// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The location of a value in Vault or Consul: the text between the braces of `${vault:PATH#KEY}` or `${consul:KEY}`.
package enum ExternalKey: Hashable, Sendable {
    case vault(path: String, key: String)
    case consul(String)

    private static let byteLimit = 512

    /// Whether the name is meant for Vault or Consul, even if it is not valid.
    package static func isIntended(by name: String) -> Bool {
        name.hasPrefix("vault:") || name.hasPrefix("consul:")
    }

    /// Whether the text can be appended to a URL without changing the route or needing escapes.
    package static func isPath(_ text: some StringProtocol) -> Bool {
        text.utf8.count <= self.byteLimit
            && text.split(separator: "/", omittingEmptySubsequences: false).allSatisfy { part in
                !["", ".", ".."].contains(String(part))
                    && part.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-@:=+,~".contains($0)) }
            }
    }

    package init?(name: String) {
        let rest = name.drop { $0 != ":" }.dropFirst()
        let parts = rest.split(separator: "#", omittingEmptySubsequences: false).map(String.init)
        if name.hasPrefix("consul:"), Self.isPath(rest) {
            self = .consul(String(rest))
        } else if name.hasPrefix("vault:"), parts.count == 2, parts.allSatisfy({ Self.isPath($0) }) {
            self = .vault(path: parts[0], key: parts[1])
        } else {
            return nil
        }
    }

    package var name: String {
        switch self {
        case .vault(let path, let key): "vault:\(path)#\(key)"
        case .consul(let key): "consul:\(key)"
        }
    }

    /// The section of the configuration that describes the server.
    package var section: String {
        if case .vault = self { "vault" } else { "consul" }
    }
}

extension ExternalKey: Codable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let key = ExternalKey(name: try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "this is not a Vault or Consul key")
        }
        self = key
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(self.name)
    }
}
