// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

extension CELValue {
    /// A JSON value as expressions see it.
    ///
    /// An integer that fits neither `int` nor `uint` becomes the text of its digits.
    package init(_ json: JSON) {
        switch json {
        case .null: self = .null
        case .bool(let bool): self = .bool(bool)
        case .int(let int): self = .int(int)
        case .largeInt(let digits): self = UInt64(digits).map { .uint($0) } ?? .string(digits)
        case .double(let double): self = .double(double)
        case .string(let string): self = .string(string)
        case .array(let elements): self = .list(elements.map { CELValue($0) })
        case .object(let members): self = .map(CELMap(strings: members.map { ($0.name, CELValue($0.value)) }))
        }
    }

    /// Converts the value to JSON.
    ///
    /// A node becomes its name, and a timestamp or a duration its text. Any unknown part fails the conversion.
    func json(_ cost: inout CELCost, depth: Int = 0) throws(CELEvaluationError) -> JSON {
        try cost.spend(1)
        guard depth < JSONLimits().depth else {
            throw Self.notJSON("it has more than \(JSONLimits().depth) levels")
        }
        switch self {
        case .null, .optional(nil): return .null
        case .bool(let bool): return .bool(bool)
        case .int(let int): return .int(int)
        case .uint(let number): return Int64(exactly: number).map { .int($0) } ?? .largeInt(String(number))
        case .double(let number):
            guard number.isFinite else {
                throw Self.notJSON("\(self.text) is not a finite number")
            }
            return .double(number)
        case .string(let text):
            try cost.spend(bytes: text.utf8.count)
            return .string(text)
        case .bytes(let bytes):
            try cost.spend(bytes: bytes.count)
            return .string(Base64.text(bytes))
        case .timestamp, .duration, .type: return .string(self.text)
        case .optional(let value?): return try value.json(&cost, depth: depth + 1)
        case .list(let elements):
            var array: [JSON] = []
            for element in elements {
                array.append(try element.json(&cost, depth: depth + 1))
            }
            return .array(array)
        case .map(let map): return try Self.object(map.entries.map { ($0.key.text, $0.value) }, &cost, depth: depth)
        case .record(let record):
            if let identity = record.identity {
                return .string(identity)
            }
            return try Self.object(record.fields.map { ($0.name, $0.value) }, &cost, depth: depth)
        case .unknown, .interval, .partialList:
            throw Self.notJSON("a part of it is unknown: \(self.uncertainty?.reasons.first ?? "")")
        }
    }

    private static func object(
        _ pairs: [(name: String, value: CELValue)],
        _ cost: inout CELCost,
        depth: Int
    ) throws(CELEvaluationError) -> JSON {
        var members: [JSONMember] = []
        var names: Set<[UInt8]> = []
        for (name, value) in pairs {
            try cost.spend(bytes: name.utf8.count)
            guard names.insert(Array(name.utf8)).inserted else {
                throw Self.notJSON("two keys are written '\(name.prefix(64))'")
            }
            members.append(JSONMember(name, try value.json(&cost, depth: depth + 1)))
        }
        return .object(members)
    }

    private static func notJSON(_ reason: String) -> CELEvaluationError {
        CELEvaluationError(.invalidArgument, "'toJSON' cannot convert the value, because \(reason)")
    }
}
