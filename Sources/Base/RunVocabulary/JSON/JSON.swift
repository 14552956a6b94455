// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A JSON value that preserves member order and distinguishes integers from doubles.
///
/// Objects with the same members in a different order are unequal, so compare ``canonical()`` forms if order must not
/// matter. `1` and `1.0` are also unequal, and stay distinct when encoded.
package enum JSON: Hashable, Sendable {
    case null
    case bool(Bool)
    case int(Int64)
    /// The digits of an integer that does not fit into `Int64`, with its sign.
    case largeInt(String)
    /// A double.
    ///
    /// Values that JSON cannot represent are written as the strings `NaN`, `Infinity` and `-Infinity`.
    case double(Double)
    case string(String)
    case array([JSON])
    /// An object.
    ///
    /// Member names must be unique, which the parser and the encoder guarantee.
    case object([JSONMember])
}

/// One name and its value in an object.
package struct JSONMember: Hashable, Sendable {
    package var name: String
    package var value: JSON

    package init(_ name: String, _ value: JSON) {
        self.name = name
        self.value = value
    }
}

// MARK: Reading

extension JSON {
    /// Returns a member's value, or `nil` if it is absent or this is not an object.
    ///
    /// The search is linear, which suits records but is too slow for using a large object as a table.
    package subscript(_ name: String) -> JSON? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.name == name }?.value
    }

    /// The element, or nil outside the array.
    package subscript(_ index: Int) -> JSON? {
        guard case .array(let elements) = self, elements.indices.contains(index) else { return nil }
        return elements[index]
    }

    package var isNull: Bool { self == .null }

    package var boolValue: Bool? {
        if case .bool(let value) = self { value } else { nil }
    }

    package var intValue: Int64? {
        if case .int(let value) = self { value } else { nil }
    }

    /// The number, whole or not.
    package var doubleValue: Double? {
        switch self {
        case .int(let value): Double(value)
        case .largeInt(let digits): Double(digits)
        case .double(let value): value
        default: nil
        }
    }

    package var stringValue: String? {
        if case .string(let value) = self { value } else { nil }
    }

    package var arrayValue: [JSON]? {
        if case .array(let value) = self { value } else { nil }
    }

    package var members: [JSONMember]? {
        if case .object(let value) = self { value } else { nil }
    }

    /// The kind of this value for use in a message, such as `a string` or `an object`.
    package var kindName: String {
        switch self {
        case .null: "null"
        case .bool: "a boolean"
        case .int, .largeInt, .double: "a number"
        case .string: "a string"
        case .array: "an array"
        case .object: "an object"
        }
    }
}

// MARK: Forms

extension JSON {
    /// The same value with the members of every object sorted by the bytes of their names.
    package func canonical() -> JSON {
        switch self {
        case .null, .bool, .int, .largeInt, .double, .string: self
        case .array(let elements): .array(elements.map { $0.canonical() })
        case .object(let members):
            .object(
                members.map { JSONMember($0.name, $0.value.canonical()) }
                    .sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
            )
        }
    }

    /// The canonical encoding that digests use: members sorted by the bytes of their names, no white space, and
    /// shortest round-trip numbers.
    package var canonicalBytes: [UInt8] { self.canonical().bytes }

    /// Text on one line, members in their own order.
    package var bytes: [UInt8] {
        var writer = JSONWriter()
        writer.value(self)
        return writer.bytes
    }

    package var text: String { String(decoding: self.bytes, as: UTF8.self) }

    /// Indented text with two spaces per level, one member or element per line, and no final newline.
    package var prettyText: String {
        var writer = JSONWriter(isPretty: true)
        writer.value(self)
        return String(decoding: writer.bytes, as: UTF8.self)
    }
}

extension JSON: CustomStringConvertible {
    package var description: String { self.text }
}

// MARK: Literals

extension JSON: ExpressibleByNilLiteral, ExpressibleByBooleanLiteral, ExpressibleByIntegerLiteral,
    ExpressibleByFloatLiteral, ExpressibleByStringInterpolation, ExpressibleByArrayLiteral,
    ExpressibleByDictionaryLiteral
{
    package init(nilLiteral: ()) { self = .null }
    package init(booleanLiteral value: Bool) { self = .bool(value) }
    package init(integerLiteral value: Int64) { self = .int(value) }
    package init(floatLiteral value: Double) { self = .double(value) }
    package init(stringLiteral value: String) { self = .string(value) }
    package init(arrayLiteral elements: JSON...) { self = .array(elements) }

    package init(dictionaryLiteral members: (String, JSON)...) {
        self = .object(members.map { JSONMember($0.0, $0.1) })
    }
}
