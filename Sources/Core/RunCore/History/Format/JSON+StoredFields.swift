// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

extension JSON {
    /// Creates an object of stored fields, without those that are `nil`, `false` or an empty list.
    init(fields: KeyValuePairs<String, (any Encodable)?>) {
        var members: [JSONMember] = []
        members.reserveCapacity(fields.count)
        for case (let name, let value?) in fields {
            switch JSON(storing: value) {
            case .null, .bool(false): break
            case .array(let elements) where elements.isEmpty: break
            case let json: members.append(JSONMember(name, json))
            }
        }
        self = .object(members)
    }

    init(storing value: any Encodable) {
        do {
            self = try JSONEncoding.encode(value)
        } catch {
            preconditionFailure("decisions hold nothing that JSON cannot represent: \(error)")
        }
    }
}

/// Reads the fields that ``JSON/init(fields:)`` writes.
extension RecordReader {
    func value<Value: Decodable>(_ name: String, as type: Value.Type = Value.self) throws(ReplayError) -> Value {
        guard let value: Value = try self.optional(name) else {
            throw ReplayError("'\(self.kind)' has no '\(name)'")
        }
        return value
    }

    func optional<Value: Decodable>(_ name: String) throws(ReplayError) -> Value? {
        do {
            return try self.body[name].map { try JSONDecoding.decode(from: $0) }
        } catch {
            throw ReplayError("'\(name)' of '\(self.kind)' is invalid: \(JSONDecoding.message(for: error))")
        }
    }

    func values<Value: Decodable>(_ name: String) throws(ReplayError) -> [Value] {
        try self.optional(name) ?? []
    }

    func flag(_ name: String) -> Bool {
        self.body[name]?.boolValue == true
    }

    /// Reads the raw value of an enumeration.
    func word<Value: RawRepresentable<String>>(_ name: String) throws(ReplayError) -> Value {
        let text = try self.text(name)
        guard let value = Value(rawValue: text) else {
            throw ReplayError("'\(self.kind)' has the unknown \(name) '\(text)'")
        }
        return value
    }

    func object<Value>(
        _ name: String,
        _ read: (RecordReader) throws(ReplayError) -> Value
    ) throws(ReplayError) -> Value? {
        guard let json = self.body[name], !json.isNull else {
            return nil
        }
        return try read(RecordReader(body: json, kind: name))
    }

    func objects<Value>(
        _ name: String,
        _ read: (RecordReader) throws(ReplayError) -> Value
    ) throws(ReplayError) -> [Value] {
        try (self.body[name]?.arrayValue ?? []).map { json throws(ReplayError) in
            try read(RecordReader(body: json, kind: name))
        }
    }
}

/// An enumeration that is stored under names which depend on neither Swift names nor the wording of its cases.
protocol StoredCase: CaseIterable {
    var storedName: String { get }
}

extension RecordReader {
    func named<Value: StoredCase>(_ name: String) throws(ReplayError) -> Value {
        let text = try self.text(name)
        guard let value = Value.allCases.first(where: { $0.storedName == text }) else {
            throw ReplayError("'\(self.kind)' has the unknown \(name) '\(text)'")
        }
        return value
    }
}
