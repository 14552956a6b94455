// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The type codes of the Java Object Serialization Stream Protocol.
enum StreamCode {
    static let header: [UInt8] = [0xAC, 0xED, 0, 5]
    static let null: UInt8 = 0x70
    static let reference: UInt8 = 0x71
    static let classDescription: UInt8 = 0x72
    static let object: UInt8 = 0x73
    static let string: UInt8 = 0x74
    static let array: UInt8 = 0x75
    static let classObject: UInt8 = 0x76
    static let block: UInt8 = 0x77
    static let endOfBlocks: UInt8 = 0x78
    static let longBlock: UInt8 = 0x7A
    static let exception: UInt8 = 0x7B
    static let longString: UInt8 = 0x7C
    static let proxyDescription: UInt8 = 0x7D
    static let enumConstant: UInt8 = 0x7E
}

/// A primitive, or a reference to an entry of an ``ObjectGraph``.
enum JavaValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    case double(Double)
    case reference(Int)
}

/// The names and layout that a stream declares for a class.
struct JavaClass: Sendable {
    struct Flags: OptionSet {
        static let writesOwnData = Self(rawValue: 1)
        static let externalizable = Self(rawValue: 4)
        static let writesBlocks = Self(rawValue: 8)

        let rawValue: UInt8
    }

    var name: String
    var flags: Flags = []
    var fields: [(type: UInt8, name: String)] = []
    /// The entries of its superclasses, starting at the root.
    var ancestors: [Int] = []
}

/// The serialized state of an object.
struct JavaObject: Sendable {
    var className: String
    var fields: [(name: String, value: JavaValue)] = []
    /// The primitives that its classes wrote after their fields.
    var extraBytes: [UInt8] = []
    /// The objects that its classes wrote after their fields.
    var extraValues: [JavaValue] = []

    /// Returns a field's value, preferring that of the most derived class.
    subscript(field: String) -> JavaValue {
        self.fields.last { $0.name == field }?.value ?? .null
    }
}

/// The contents of a serialization stream as inert data.
///
/// Entries refer to each other by index, so shared and cyclic references take no memory. Class names are only compared.
struct ObjectGraph: Sendable {
    enum Entry: Sendable {
        /// An entry that is still being read, or a `Class` object.
        case opaque
        case description(JavaClass)
        /// A string, or the name of an enum's constant.
        case text(String)
        case array([JavaValue])
        case object(JavaObject)
    }

    var entries: [Entry] = []

    subscript(value: JavaValue) -> Entry {
        if case .reference(let index) = value { self.entries[index] } else { .opaque }
    }

    func object(_ value: JavaValue) -> JavaObject? {
        if case .object(let object) = self[value] { object } else { nil }
    }

    func text(_ value: JavaValue) -> String? {
        if case .text(let text) = self[value] { text } else { nil }
    }
}
