// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The syntax of references to ``ConfiguredSecrets`` inside a text.
///
/// | Form | Meaning |
/// |---|---|
/// | `<secret:NAME>` | the secret's value |
/// | `<secret:NAME.url>`, `<secret:NAME.path>` | the value, encoded for its ``PlaceInURL`` |
/// | `<secret:>` | the literal text `<secret:` |
///
/// Anyone who reads a plan knows a reference, so its text does not show that it came from the configuration. A template
/// whose result contains one is therefore rendered again, with the references in configured values *sealed*. Only those
/// that come out sealed stay references. All other text is escaped, wherever it came from and however it was assembled.
package enum ReferenceText {
    /// A place in a URL where a secret needs percent-encoding; the raw value ends the reference's name.
    package enum PlaceInURL: String, CaseIterable {
        /// A query value, a password or an inner path segment.
        case value = ".url"
        /// Here a secret may have several segments and a query, as a webhook's has.
        case endOfPath = ".path"

        init?(of name: String) {
            guard let place = Self.allCases.first(where: { name.hasSuffix($0.rawValue) }) else {
                return nil
            }
            self = place
        }

        func encoding(_ secret: String) -> String {
            let hasQuery = self == .endOfPath && secret.drop { $0 != "/" }.drop { $0 != "?" }.contains("=")
            guard !hasQuery, !WebURL.isEncoded(secret, keeping: "/") else {
                return secret
            }
            return secret.map { $0 == ":" || $0 == "/" && self == .endOfPath ? String($0) : WebURL.escaped(String($0)) }
                .joined()
        }
    }

    static let prefix = "<secret:"
    private static let escapedPrefix = "<secret:>"

    /// Whether a text has a reference, or a part of one that an expression could join with the rest.
    package static func occurs(in text: String) -> Bool {
        text.containsBytes(of: "<secret")
    }

    /// Returns the references in a text.
    package static func references(in text: String) -> [String] {
        var names: [String] = []
        _ = self.replacing(in: text) { name in
            names.append(name)
            return nil
        }
        return names.filter { !$0.isEmpty }.map(self.reference(to:))
    }

    /// Seals the references in a text from the configuration.
    package static func sealed(_ text: String) -> String {
        self.replacing(in: text) { $0.isEmpty ? nil : self.reference(to: $0 + self.seal(of: $0)) }
    }

    /// Marks the sealed references in a value that stands in a URL.
    package static func marking(_ text: String, as place: PlaceInURL) -> String {
        self.replacing(in: text) {
            self.unsealed($0).map { self.reference(to: $0.name + self.seal(of: $0.name) + place.rawValue) }
        }
    }

    /// Whether two renderings differ only in their seals.
    package static func matches(sealed: String, plain: String) -> Bool {
        self.replacing(in: sealed) { self.unsealed($0).map { self.reference(to: $0.name) } }.utf8.elementsEqual(
            plain.utf8
        )
    }

    /// Returns the text to send, in which only the references that are sealed in the second rendering can be resolved.
    package static func outgoing(_ plain: String, sealed: @autoclosure () -> String?) -> String {
        guard self.occurs(in: plain) else {
            return plain
        }
        guard let sealed = sealed(), self.matches(sealed: sealed, plain: plain) else {
            return self.replacing(in: plain, others: self.escapedPrefix) { _ in nil }
        }
        return self.replacing(in: sealed, others: self.escapedPrefix) { name in
            self.unsealed(name).map { self.reference(to: $0.name + $0.suffix) }
        }
    }

    /// Returns the reference with which a text begins.
    package static func reference(atStartOf text: Substring) -> Substring? {
        guard text.hasPrefix(self.prefix) else {
            return nil
        }
        let end = text.utf8.dropFirst(self.prefix.utf8.count).prefix(while: self.isNameByte).endIndex
        return text[end...].first == ">" ? text[...end] : nil
    }

    /// Splits a text into its references and the text between them.
    package static func parts(of text: String) -> [(text: String, isReference: Bool)] {
        guard self.occurs(in: text) else {
            return [(text, false)]
        }
        var parts: [(text: String, isReference: Bool)] = []
        var rest = text[...]
        while !rest.isEmpty {
            let reference = self.reference(atStartOf: rest)
            let end = reference?.endIndex ?? rest.dropFirst().firstIndex(of: "<") ?? rest.endIndex
            parts.append((String(rest[..<end]), reference != nil))
            rest = rest[end...]
        }
        return parts
    }

    static func reference(to name: String) -> String {
        "\(self.prefix)\(name)>"
    }

    /// Replaces each reference for whose name `replacement` returns a text, and every other `<secret:` with `others`.
    static func replacing<Failure: Error>(
        in text: String,
        others: String = Self.prefix,
        _ replacement: (_ name: String) throws(Failure) -> String?
    ) throws(Failure) -> String {
        guard self.occurs(in: text) else {
            return text
        }
        let bytes = Array(text.utf8)
        var result: [UInt8] = []
        var copied = 0
        for start in bytes.ranges(of: Array(self.prefix.utf8)) {
            result += bytes[copied..<start.lowerBound]
            let name = bytes[start.upperBound...].prefix(while: self.isNameByte)
            if bytes[name.endIndex...].first == UInt8(ascii: ">"),
                let new = try replacement(String(decoding: name, as: UTF8.self))
            {
                result += new.utf8
                copied = name.endIndex + 1
            } else {
                result += others.utf8
                copied = start.upperBound
            }
        }
        return String(decoding: result + bytes[copied...], as: UTF8.self)
    }

    static func isNameByte(_ byte: UInt8) -> Bool {
        let character = Character(Unicode.Scalar(byte))
        return character.isASCII && (character.isLetter || character.isNumber || "._-".contains(character))
    }

    /// Returns a hash of the name under the process's random key.
    ///
    /// A seal is never stored or shown, and no result depends on its value.
    private static func seal(of name: String) -> String {
        ".\(UInt(bitPattern: name.hashValue))"
    }

    private static func unsealed(_ text: String) -> (name: String, suffix: String)? {
        let suffix = PlaceInURL(of: text)?.rawValue ?? ""
        let sealed = text.dropLast(suffix.count)
        guard let dot = sealed.lastIndex(of: ".") else {
            return nil
        }
        let name = String(sealed[..<dot])
        return sealed[dot...] == self.seal(of: name) ? (name, suffix) : nil
    }
}
