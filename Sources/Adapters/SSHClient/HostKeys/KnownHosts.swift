// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
internal import Glibc
import RunVocabulary

/// A host's accepted and revoked keys.
struct HostKeyPins: Hashable, Sendable {
    var accepted: [SSHPublicKey] = []
    var revoked: [SSHPublicKey] = []
    /// The authorities whose host certificates are trusted.
    var authorities: [SSHPublicKey] = []
    /// The type of the certified key, which is then requested first.
    var preferredType: String?
}

/// A known-hosts file, parsed as OpenSSH does, with markers, hashed names, `[host]:port`, patterns and negation.
///
/// It is never written. A malformed line for the requested host is an error and is not skipped, because it may revoke a
/// key.
struct KnownHosts: Sendable {
    struct FormatError: Error, Hashable, Sendable {
        let line: Int
        let message: String
    }

    private enum Marker {
        case none
        case revoked
        case authority
    }

    private struct Line {
        let number: Int
        let marker: Marker
        let names: Names
        let key: String
    }

    private enum Names {
        case hashed(salt: [UInt8], hash: [UInt8])
        case patterns([[UInt8]])
    }

    private let lines: [Line]

    init(_ text: [UInt8]) throws(FormatError) {
        var lines: [Line] = []
        for (index, bytes) in text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated() {
            if let line = try Self.line(bytes, number: index + 1) {
                lines.append(line)
            }
        }
        self.lines = lines
    }

    /// Returns the keys for an address and port.
    ///
    /// A port other than 22 is looked up as `[host]:port`, and then as `host` if no line matches.
    func pins(for address: String, port: UInt16) throws(FormatError) -> HostKeyPins {
        let hosts = Self.spellings(of: address)
        let withPort = hosts.map { "[\($0)]:\(port)" }
        let isIPv6 = address.contains(":")
        let bare = hosts + (isIPv6 ? hosts.map { "[\($0)]" } : [])
        let lookups = port == 22 ? [bare + (isIPv6 ? withPort : [])] : [withPort, bare]
        var pins = HostKeyPins()
        for (index, names) in lookups.enumerated() {
            let bytes = names.map { Array($0.utf8) }
            let isFallback = index > 0 && !pins.accepted.isEmpty
            for line in self.lines where Self.matches(line.names, anyOf: bytes) {
                switch line.marker {
                case .authority: pins.authorities += try Self.key(line).map { [$0] } ?? []
                case .revoked:
                    pins.revoked += try Self.key(line).map { [$0] } ?? []
                    pins.revoked += SSHCertificate(line: line.key).map { [$0.key] } ?? []
                case .none where isFallback: continue
                case .none: pins.accepted += try Self.key(line).map { [$0] } ?? []
                }
            }
        }
        return pins
    }

    /// Whether one of a host certificate's principals, which may have wildcards, names the address.
    static func isNamed(_ address: String, by principals: [String]) -> Bool {
        self.spellings(of: address).contains { name in
            principals.contains { self.matches(Array($0.lowercased().utf8)[...], Array(name.utf8)[...]) }
        }
    }

    /// The address in lower case, and for IPv6 also in the canonical form that OpenSSH writes.
    private static func spellings(of address: String) -> [String] {
        let written = address.lowercased()
        var binary = [UInt8](repeating: 0, count: 16)
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        guard unsafe inet_pton(AF_INET6, written, &binary) == 1,
            unsafe inet_ntop(AF_INET6, binary, &text, socklen_t(INET6_ADDRSTRLEN)) != nil
        else { return [written] }
        let canonical = String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return canonical == written ? [written] : [written, canonical]
    }

    // MARK: Lines

    private static func line(_ bytes: ArraySlice<UInt8>, number: Int) throws(FormatError) -> Line? {
        let text = String(decoding: bytes, as: UTF8.self)
        var words = text.split(maxSplits: 3, whereSeparator: { $0 == " " || $0 == "\t" || $0 == "\r" })[...]
        guard let first = words.first, !first.hasPrefix("#") else { return nil }
        var marker = Marker.none
        if first.hasPrefix("@") {
            switch first {
            case "@revoked": marker = .revoked
            case "@cert-authority": marker = .authority
            default:
                throw FormatError(line: number, message: "'\(SSHHost.printable(String(first)))' is not a valid marker")
            }
            words = words.dropFirst()
        }
        guard let hosts = words.first, words.count >= 3 else {
            throw FormatError(line: number, message: "expected a host, a key type and a key; the line may be truncated")
        }
        let key = words.dropFirst().prefix(2).joined(separator: " ")
        // The last split may have left a comment after the key.
        let parts = key.split(separator: " ", omittingEmptySubsequences: true)
        let names = try self.names(hosts, number)
        return Line(number: number, marker: marker, names: names, key: parts.prefix(2).joined(separator: " "))
    }

    private static func names(_ text: Substring, _ number: Int) throws(FormatError) -> Names {
        guard text.hasPrefix("|") else {
            return .patterns(text.lowercased().utf8.split(separator: UInt8(ascii: ",")).map(Array.init))
        }
        let parts = text.split(separator: "|", omittingEmptySubsequences: false)
        guard parts.count == 4, parts[1] == "1", let salt = Base64.canonicalBytes(parts[2], limit: 64),
            let hash = Base64.canonicalBytes(parts[3], limit: 64), hash.count == 20
        else {
            throw FormatError(line: number, message: "its hashed host name is invalid")
        }
        return .hashed(salt: salt, hash: hash)
    }

    /// Returns `nil` for a key type that we do not accept.
    private static func key(_ line: Line) throws(FormatError) -> SSHPublicKey? {
        let type = line.key.prefix { $0 != " " }
        guard SSHPublicKey.acceptedTypes.contains(String(type)) else { return nil }
        do {
            return try SSHPublicKey(line: line.key)
        } catch {
            throw FormatError(line: line.number, message: error.message)
        }
    }

    // MARK: Names

    private static func matches(_ names: Names, anyOf spellings: [[UInt8]]) -> Bool {
        switch names {
        case .hashed(let salt, let hash):
            let key = SymmetricKey(data: salt)
            return spellings.contains {
                HMAC<Insecure.SHA1>.isValidAuthenticationCode(hash, authenticating: $0, using: key)
            }
        case .patterns(let patterns):
            var isFound = false
            for pattern in patterns {
                let isNegated = pattern.first == UInt8(ascii: "!")
                let wanted = isNegated ? pattern.dropFirst() : pattern[...]
                guard spellings.contains(where: { self.matches(wanted, $0[...]) }) else { continue }
                if isNegated {
                    return false
                }
                isFound = true
            }
            return isFound
        }
    }

    /// Matches a pattern in which `*` stands for any bytes and `?` for one.
    ///
    /// It backtracks only to the last star, so the time is bounded by the product of the lengths.
    private static func matches(_ pattern: ArraySlice<UInt8>, _ name: ArraySlice<UInt8>) -> Bool {
        var rest = pattern
        var left = name
        var star: (pattern: ArraySlice<UInt8>, name: ArraySlice<UInt8>)?
        while let byte = left.first {
            if rest.first == UInt8(ascii: "*") {
                rest = rest.dropFirst()
                star = (rest, left)
            } else if let wanted = rest.first, wanted == byte || wanted == UInt8(ascii: "?") {
                rest = rest.dropFirst()
                left = left.dropFirst()
            } else if let last = star {
                star = (last.pattern, last.name.dropFirst())
                rest = last.pattern
                left = last.name.dropFirst()
            } else {
                return false
            }
        }
        return rest.allSatisfy { $0 == UInt8(ascii: "*") }
    }
}
