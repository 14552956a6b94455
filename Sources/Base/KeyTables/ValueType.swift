// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The values that a key accepts.
package final class ValueType: Sendable {
    package enum Kind: Sendable {
        case text
        /// A path on this machine, relative to the file that contains it.
        case path
        case bool
        case int(ClosedRange<Int>)
        case duration(ClosedRange<Milliseconds>)
        case word([String], ignoringCase: Bool)
        case list(ValueType)
        /// A mapping whose keys the user chooses.
        case map(ValueType, keys: ValueType?)
        /// A mapping with fixed keys. The table is evaluated lazily, because steps contain steps.
        case table(@Sendable () -> KeyTable)
        case either([ValueType])
        /// A value that only its keywords describe.
        case other
    }

    package let kind: Kind
    /// The JSON Schema keywords, except those for nested types.
    package let keywords: [JSONMember]
    /// The wording on reference pages, or `nil` to derive it from the nested types.
    package let label: String?
    /// The name in the schema's `$defs`.
    ///
    /// The editor recognizes expressions and step names by it.
    package let name: String?

    package init(_ kind: Kind, _ keywords: JSON = [:], label: String? = nil, name: String? = nil) {
        self.kind = kind
        self.keywords = keywords.members ?? []
        self.label = label
        self.name = name
    }

    /// The types that a value may have, with every `either` flattened.
    package var alternatives: [ValueType] {
        if case .either(let types) = self.kind { types.flatMap(\.alternatives) } else { [self] }
    }

    package var table: KeyTable? {
        if case .table(let table) = self.kind { table() } else { nil }
    }

    package var elements: ValueType? {
        if case .list(let type) = self.kind { type } else { nil }
    }

    package var mapValues: ValueType? {
        if case .map(let type, _) = self.kind { type } else { nil }
    }

    /// Returns this type with further JSON Schema keywords, such as `minItems`.
    package func with(_ keywords: JSON) -> ValueType {
        guard self.name == nil else {
            return ValueType(.either([self]), keywords)
        }
        return ValueType(self.kind, .object(self.keywords + (keywords.members ?? [])), label: self.label)
    }

    /// Returns this type as a definition that the schema contains only once.
    package func named(_ name: String, label: String? = nil) -> ValueType {
        ValueType(self.kind, .object(self.keywords), label: label ?? self.label, name: name)
    }
}

// MARK: Scalars

extension ValueType {
    private static let scalar: JSON = ["type": ["string", "number", "boolean"]]

    /// Any scalar, read as text.
    package static let text = ValueType(.text, scalar, label: "text", name: "text")
    package static let texts = ValueType.oneOrList(.text).named("texts")
    /// A scalar that editors expect to be a string.
    package static let string = ValueType(.text, ["type": "string"], label: "text")
    package static let path = ValueType(.path, scalar, label: "path")
    package static let bool = ValueType(.bool, ["type": "boolean"], label: "boolean")
    package static let number = ValueType(.other, ["type": "number"], label: "number")
    package static let anything = ValueType(.other, label: "any")
    /// The program and arguments of a command.
    package static let command = ValueType.nonEmptyList(.text).named("command", label: "list of words")

    package static func text(matching pattern: String, label: String) -> ValueType {
        ValueType(.text, .object((self.scalar.members ?? []) + [JSONMember("pattern", .string(pattern))]), label: label)
    }

    package static func string(matching pattern: String, label: String) -> ValueType {
        ValueType(.text, ["type": "string", "pattern": .string(pattern)], label: label)
    }

    package static func int(_ range: ClosedRange<Int>) -> ValueType {
        let (least, most) = (range.lowerBound, range.upperBound)
        // JSON numbers are not exact above 2^53.
        guard most < 1 << 53 else {
            return ValueType(.int(range), ["type": "integer", "minimum": least.settingJSON], label: "\(least) or more")
        }
        let keywords: JSON = ["type": "integer", "minimum": least.settingJSON, "maximum": most.settingJSON]
        return ValueType(.int(range), keywords, label: "\(least) to \(most)")
    }

    /// A duration in the configuration, where it may also come from a variable.
    package static func duration(atLeast least: Milliseconds) -> ValueType {
        let label = least == .zero ? "duration" : "duration, at least \(least)"
        return ValueType(.duration(least...Milliseconds(Int64.max)), self.scalar, label: label)
    }

    /// One of the words.
    ///
    /// With `ignoringCase`, they are given in lower case.
    package static func word(_ words: [String], ignoringCase: Bool = false) -> ValueType {
        let spellings = ignoringCase ? words.flatMap { [$0, $0.uppercased()] } : words
        let label = words.map { "`\($0)`" }.joined(separator: ", ")
        return ValueType(.word(words, ignoringCase: ignoringCase), ["enum": spellings.settingJSON], label: label)
    }

    /// The raw value of one of the cases.
    package static func word<Word: RawRepresentable<String> & CaseIterable>(
        of type: Word.Type,
        ignoringCase: Bool = false
    ) -> ValueType {
        .word(type.allCases.map(\.rawValue), ignoringCase: ignoringCase)
    }
}

// MARK: Collections

extension ValueType {
    package static func list(_ element: ValueType) -> ValueType {
        ValueType(.list(element), ["type": "array"])
    }

    package static func nonEmptyList(_ element: ValueType) -> ValueType {
        ValueType.list(element).with(["minItems": 1])
    }

    /// A list, or a single value that stands for a list of one.
    package static func oneOrList(_ element: ValueType) -> ValueType {
        .either(element, .list(element))
    }

    /// The same as ``oneOrList(_:)``, but the list must not be empty.
    package static func oneOrMore(_ element: ValueType) -> ValueType {
        .either(element, .nonEmptyList(element))
    }

    package static func map(_ value: ValueType, keys: ValueType? = nil) -> ValueType {
        ValueType(.map(value, keys: keys), ["type": "object"])
    }

    package static func table(_ table: @autoclosure @escaping @Sendable () -> KeyTable) -> ValueType {
        ValueType(.table(table), ["type": "object"])
    }

    /// A table that may also be left empty, as in `zk1:`.
    package static func tableOrNull(_ table: KeyTable) -> ValueType {
        .either(.table(table), ValueType(.other, ["type": "null"], label: "empty"))
    }

    package static func either(_ types: ValueType...) -> ValueType {
        ValueType(.either(types))
    }
}
