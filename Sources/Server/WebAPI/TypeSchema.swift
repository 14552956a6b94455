// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Derives the JSON Schema of a message by recording what its decoder asks for, so that the two cannot disagree.
///
/// It handles what messages consist of: structs, arrays, maps with text keys, optionals, text, integers and booleans.
enum TypeSchema {
    static func of(_ type: any Decodable.Type) -> JSON {
        (try? self.describe(type).schema) ?? [:]
    }

    /// Returns the schema, and an arbitrary value with which the enclosing type's decoding can continue.
    fileprivate static func describe<Value: Decodable>(_ type: Value.Type) throws -> (schema: JSON, value: Value) {
        if let known = type as? any KnownSchema.Type, let value = known.init() as? Value {
            return (known.schema, value)
        }
        let recorder = Recorder()
        let value = try Value(from: recorder)
        let schema: JSON = [
            "title": .string("\(type)"), "type": "object", "properties": .object(recorder.properties),
            "required": .array(recorder.required.map { .string($0) }),
        ]
        return (schema, value)
    }
}

private protocol KnownSchema {
    static var schema: JSON { get }

    init()
}

extension String: KnownSchema {
    fileprivate static var schema: JSON { ["type": "string"] }
}

extension Int: KnownSchema {
    fileprivate static var schema: JSON { ["type": "integer"] }
}

extension Int64: KnownSchema {
    fileprivate static var schema: JSON { ["type": "integer"] }
}

extension Bool: KnownSchema {
    fileprivate static var schema: JSON { ["type": "boolean"] }
}

extension Array: KnownSchema where Element: Decodable {
    fileprivate static var schema: JSON { ["type": "array", "items": TypeSchema.of(Element.self)] }
}

extension Dictionary: KnownSchema where Key == String, Value: Decodable {
    fileprivate static var schema: JSON { ["type": "object", "additionalProperties": TypeSchema.of(Value.self)] }
}

private struct UnsupportedShape: Error {}

private final class Recorder: Decoder {
    var properties: [JSONMember] = []
    var required: [String] = []
    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Fields(recorder: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw UnsupportedShape() }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw UnsupportedShape() }
}

private struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let recorder: Recorder
    let codingPath: [any CodingKey] = []
    let allKeys: [Key] = []

    func contains(_ key: Key) -> Bool { true }

    /// Only the decoding of an optional field asks this, directly before it asks for the value.
    func decodeNil(forKey key: Key) -> Bool {
        self.recorder.properties.append(JSONMember(key.stringValue, .null))
        return false
    }

    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        let (schema, value) = try TypeSchema.describe(type)
        if self.recorder.properties.last?.name == key.stringValue {
            self.recorder.properties.removeLast()
        } else {
            self.recorder.required.append(key.stringValue)
        }
        self.recorder.properties.append(JSONMember(key.stringValue, schema))
        return value
    }

    func nestedContainer<Nested: CodingKey>(
        keyedBy type: Nested.Type,
        forKey key: Key
    ) throws -> KeyedDecodingContainer<Nested> { throw UnsupportedShape() }
    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer { throw UnsupportedShape() }
    func superDecoder() throws -> any Decoder { throw UnsupportedShape() }
    func superDecoder(forKey key: Key) throws -> any Decoder { throw UnsupportedShape() }
}
