// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary

/// The fields of a submitted form.
struct Form: Sendable {
    private static let byteLimit = 128 << 10

    private var values: [String: String] = [:]

    init() {}

    /// Decodes `application/x-www-form-urlencoded`.
    init(_ body: [UInt8]) throws(ControlFailure) {
        guard body.count <= Self.byteLimit else {
            throw ControlFailure(.invalid, "the form has more than \(Self.byteLimit) bytes")
        }
        for pair in body.split(separator: UInt8(ascii: "&")) {
            let name = pair.prefix { $0 != UInt8(ascii: "=") }
            self.values[Self.decoded(name)] = Self.decoded(pair.dropFirst(name.count + 1))
        }
    }

    /// Returns a field's value, or `nil` if it is absent or blank.
    subscript(name: String) -> String? {
        self.values[name].flatMap { $0.allSatisfy(\.isWhitespace) ? nil : $0 }
    }

    func required(_ name: String) throws(ControlFailure) -> String {
        guard let value = self[name] else {
            throw ControlFailure(.invalid, "the field '\(name)' must not be empty")
        }
        return value
    }

    /// Returns the parameters of a runbook or the inputs of a gate.
    ///
    /// A field is shown with its default, so an empty one was cleared on purpose. Without a default, it counts as missing.
    func typedValues(for fields: [ValueField]) -> [String: String] {
        let given = self.values.filter { $0.key.hasPrefix(Self.valuePrefix) }
        return Dictionary(given.map { (String($0.key.dropFirst(Self.valuePrefix.count)), $0.value) }) { $1 }
            .filter { name, text in !text.isEmpty || fields.contains { $0.name == name && $0.defaultText != nil } }
    }

    /// Whether ``typedValues(for:)`` needs the fields.
    var hasEmptyValue: Bool {
        self.values.contains { $0.key.hasPrefix(Self.valuePrefix) && $0.value.isEmpty }
    }

    /// The cluster and the parameters, as the query of an address.
    var query: String {
        self.values.filter { $0.key == "cluster" || $0.key.hasPrefix(Self.valuePrefix) }.sorted { $0.key < $1.key }
            .map { "\($0.key.percentEncoded)=\($0.value.percentEncoded)" }.joined(separator: "&")
    }

    /// Sets a parameter, unless the form has that field.
    mutating func suggest(_ value: String, for parameter: String) {
        self.values[Self.valuePrefix + parameter] = self.values[Self.valuePrefix + parameter] ?? value
    }

    static let valuePrefix = "value."

    private static func decoded(_ encoded: ArraySlice<UInt8>) -> String {
        var (rest, bytes) = (encoded, [UInt8]())
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"), rest.count >= 2,
                let value = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            {
                bytes.append(value)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension String {
    /// The text as one part of a URL's path or query.
    var percentEncoded: String {
        self.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isASCII && (character.isLetter || character.isNumber || "-_.".contains(character))
            return isPlain ? String(character) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }
}
