// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A value inside a valid JSON text, of which only the parts that are asked for take memory.
struct JSONSlice: Sendable {
    /// The members of an object or the elements of a list.
    struct Children: Sequence, IteratorProtocol, Sendable {
        fileprivate let bytes: [UInt8]
        fileprivate let hasNames: Bool
        fileprivate var index: Int
        fileprivate let end: Int

        /// The name of a list's element is empty.
        mutating func next() -> (name: String, value: JSONSlice)? {
            guard let first = self.nextValue() else {
                return nil
            }
            return self.hasNames ? self.nextValue().map { (first.shallow.stringValue ?? "", $0) } : ("", first)
        }

        /// Skips separators, and returns the name or value that follows them.
        fileprivate mutating func nextValue() -> JSONSlice? {
            let (start, end) = (self.index, self.end)
            let range = self.bytes.withUnsafeBufferPointer { JSONSlice.range(ofValueIn: $0, from: start, to: end) }
            self.index = range.upperBound
            return range.isEmpty ? nil : JSONSlice(bytes: self.bytes, range: range)
        }
    }

    /// The length at which a scalar is cut, which exceeds every limit of an alert even if all of it is escapes.
    private static let scalarBytes = 1 << 20

    private let bytes: [UInt8]
    private let range: Range<Int>

    private init(bytes: [UInt8], range: Range<Int>) {
        self.bytes = bytes
        self.range = range
    }

    init(validating bytes: [UInt8], limits: JSONLimits, isLenient: Bool = false) throws(JSONError) {
        try JSON.validate(bytes, limits: limits, isLenient: isLenient)
        self.bytes = bytes
        self.range = bytes.withUnsafeBufferPointer { Self.range(ofValueIn: $0, from: 0, to: $0.count) }
    }

    var byteCount: Int { self.range.count }

    /// The elements of a list, or `nil` for another value.
    var elements: Children? { self.children(after: "[") }
    /// The members of an object, or `nil` for another value.
    var members: Children? { self.children(after: "{") }

    /// The value of a scalar with invalid UTF-8 replaced, or an empty list or object for one of those.
    var shallow: JSON {
        let text = self.bytes[self.range]
        switch text.first {
        case UInt8(ascii: "["): return .array([])
        case UInt8(ascii: "{"): return .object([])
        case UInt8(ascii: "\"") where text.count > Self.scalarBytes || !text.contains(UInt8(ascii: "\\")):
            return .string(String(decoding: text.dropFirst().dropLast().prefix(Self.scalarBytes), as: UTF8.self))
        default: return (try? JSON(parsing: String(decoding: text.prefix(Self.scalarBytes), as: UTF8.self))) ?? .null
        }
    }

    /// Whether the value is a string, even one that cannot be decoded.
    var isString: Bool { self.bytes[self.range].first == UInt8(ascii: "\"") }

    /// The text of a string, number or Boolean; a number beyond 64 bits keeps its digits.
    var scalarText: String? {
        switch self.shallow {
        case .string(let text), .largeInt(let text): return text
        case .int(let number): return "\(number)"
        case .bool(let value): return "\(value)"
        case .double(let number) where number.magnitude < Double(Int64.max): return "\(number)"
        case .double: return String(decoding: self.bytes[self.range], as: UTF8.self)
        case .null, .array, .object: return nil
        }
    }

    /// The text of a value that is neither `null` nor a ``scalarText``.
    ///
    /// A list of scalars becomes a JSON array of strings. The content of any other value is left out, because it may
    /// hold passwords.
    var structuredText: String? {
        guard self.scalarText == nil, !self.bytes[self.range].elementsEqual("null".utf8) else {
            return nil
        }
        guard let texts = self.elements?.map(\.value.scalarText), !texts.contains(nil) else {
            return "…"
        }
        return JSON.array(texts.compactMap { $0.map(JSON.string) }).text
    }

    /// Returns the members with these names, in one pass.
    func members(named names: [String]) -> [String: JSONSlice] {
        var (found, members) = ([String: JSONSlice](), self.members)
        while let (name, value) = members?.next() {
            if names.contains(name) {
                found[name] = value
            }
        }
        return found
    }

    private func children(after bracket: Unicode.Scalar) -> Children? {
        guard self.bytes[self.range].first == UInt8(ascii: bracket) else {
            return nil
        }
        let (start, end) = (self.range.lowerBound + 1, self.range.upperBound - 1)
        return Children(bytes: self.bytes, hasNames: bracket == "{", index: start, end: end)
    }

    /// Finds the next value, which is empty at the end; the text is valid, so counting brackets and quotes is enough.
    private static func range(ofValueIn bytes: UnsafeBufferPointer<UInt8>, from: Int, to end: Int) -> Range<Int> {
        var (start, index, depth, isInString) = (from, from, 0, false)
        while index < end {
            let byte = bytes[index]
            if byte == 0x22 {  // "
                isInString.toggle()
            } else if isInString {
                index += byte == 0x5C ? 1 : 0  // A backslash escapes the next byte.
            } else if byte == 0x5B || byte == 0x7B {  // [ {
                depth += 1
            } else if byte == 0x5D || byte == 0x7D {  // ] }
                depth -= 1
            } else if depth == 0, byte <= 0x20 || byte == 0x2C || byte == 0x3A {  // Space, comma or colon.
                guard index == start else {
                    break
                }
                start += 1
            }
            index += 1
        }
        return start..<index
    }
}
