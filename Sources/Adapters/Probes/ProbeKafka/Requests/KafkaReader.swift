// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A message that is truncated or contains an impossible length or count.
struct KafkaWireError: Error, Hashable, Sendable {
    var message: String
}

/// Reads Kafka's binary encoding: big-endian numbers, and length-prefixed strings and lists.
///
/// In flexible versions, lengths are varints offset by one, so that zero means null, and every structure ends with
/// tagged fields. The reader knows the mode, so one function parses both. Counts are validated against the remaining
/// bytes, so memory use is bounded by the input size.
struct KafkaReader {
    private let bytes: [UInt8]
    private var position: Int
    let isFlexible: Bool
    /// The time for which the broker will take no further request on this connection, because of a quota.
    private(set) var throttleTime = Duration.zero

    init(_ bytes: [UInt8], from start: Int = 0, isFlexible: Bool = false) {
        self.bytes = bytes
        self.position = min(start, bytes.count)
        self.isFlexible = isFlexible
    }

    /// A reader for the remaining bytes in the non-flexible encoding.
    var plain: Self { Self(self.bytes, from: self.position) }

    var remaining: Int { self.bytes.count - self.position }

    // MARK: Numbers

    mutating func readBool() throws(KafkaWireError) -> Bool {
        try self.readNumber(bytes: 1) != 0
    }

    mutating func readInt8() throws(KafkaWireError) -> Int8 {
        Int8(truncatingIfNeeded: try self.readNumber(bytes: 1))
    }

    mutating func readInt16() throws(KafkaWireError) -> Int16 {
        Int16(truncatingIfNeeded: try self.readNumber(bytes: 2))
    }

    mutating func readInt32() throws(KafkaWireError) -> Int32 {
        Int32(truncatingIfNeeded: try self.readNumber(bytes: 4))
    }

    mutating func readInt64() throws(KafkaWireError) -> Int64 {
        Int64(bitPattern: try self.readNumber(bytes: 8))
    }

    mutating func readErrorCode() throws(KafkaWireError) -> KafkaErrorCode {
        KafkaErrorCode(rawValue: try self.readInt16())
    }

    mutating func readThrottleTime() throws(KafkaWireError) {
        self.throttleTime = .milliseconds(max(try self.readInt32(), 0))
    }

    /// Reads an unsigned varint of at most five bytes.
    mutating func readUnsigned() throws(KafkaWireError) -> Int {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 35, by: 7) {
            let byte = try self.readNumber(bytes: 1)
            value |= (byte & 0x7F) << shift
            if byte & 0x80 == 0 {
                guard value <= UInt64(UInt32.max) else { break }
                return Int(value)
            }
        }
        throw KafkaWireError(message: "an unterminated variable-length integer")
    }

    /// Reads a zigzag-encoded varint of at most ten bytes, as records use.
    mutating func readSigned() throws(KafkaWireError) -> Int64 {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            let byte = try self.readNumber(bytes: 1)
            value |= (byte & 0x7F) << shift
            if byte & 0x80 == 0 { return Int64(bitPattern: (value >> 1) ^ (0 &- (value & 1))) }
        }
        throw KafkaWireError(message: "an unterminated variable-length integer")
    }

    private mutating func readNumber(bytes count: Int) throws(KafkaWireError) -> UInt64 {
        guard self.remaining >= count else {
            throw KafkaWireError(message: "expected \(count) bytes, but only \(self.remaining) are left")
        }
        var value: UInt64 = 0
        for index in self.position..<self.position + count { value = value << 8 | UInt64(self.bytes[index]) }
        self.position += count
        return value
    }

    // MARK: Strings

    mutating func readString() throws(KafkaWireError) -> String {
        guard let text = try self.readNullableString() else {
            throw KafkaWireError(message: "a required string is null")
        }
        return text
    }

    mutating func readNullableString() throws(KafkaWireError) -> String? {
        let length = self.isFlexible ? try self.readUnsigned() - 1 : Int(try self.readInt16())
        if length == -1 { return nil }
        guard length >= 0, length <= self.remaining else {
            throw KafkaWireError(message: "a string of \(length) bytes, but only \(self.remaining) are left")
        }
        let end = self.position + length
        guard let text = String(validating: self.bytes[self.position..<end], as: UTF8.self) else {
            throw KafkaWireError(message: "a string is not valid UTF-8")
        }
        self.position = end
        return text
    }

    /// Reads length-prefixed bytes.
    ///
    /// A null value is returned as empty.
    mutating func readBytes() throws(KafkaWireError) -> [UInt8] {
        let length = self.isFlexible ? try self.readUnsigned() - 1 : Int(try self.readInt32())
        return length == -1 ? [] : try self.read(length)
    }

    mutating func read(_ count: Int) throws(KafkaWireError) -> [UInt8] {
        let start = self.position
        try self.skip(count)
        return Array(self.bytes[start..<self.position])
    }

    /// Reads a UUID in the form that Kafka's tools use; `nil` if it is zero.
    mutating func readUUID() throws(KafkaWireError) -> String? {
        let bytes = try self.read(16)
        guard bytes.contains(where: { $0 != 0 }) else { return nil }
        return Base64.text(bytes).replacing("+", with: "-").replacing("/", with: "_").filter { $0 != "=" }
    }

    mutating func skipString() throws(KafkaWireError) {
        let length = self.isFlexible ? try self.readUnsigned() - 1 : Int(try self.readInt16())
        guard length != -1 else { return }
        try self.skip(length)
    }

    /// Skips unneeded bytes, such as a member's assignment.
    mutating func skip(_ count: Int) throws(KafkaWireError) {
        guard count >= 0, count <= self.remaining else {
            throw KafkaWireError(message: "cannot skip \(count) bytes, because only \(self.remaining) are left")
        }
        self.position += count
    }

    /// Skips the next bytes if they are the expected ones, and returns whether they were.
    mutating func skip(ifNext expected: [UInt8]) -> Bool {
        guard expected.count <= self.remaining,
            self.bytes[self.position..<self.position + expected.count] == expected[...]
        else {
            return false
        }
        self.position += expected.count
        return true
    }

    // MARK: Lists

    /// Reads a list's element count, or `nil` for a null list.
    ///
    /// `least` is the minimum element size in bytes.
    mutating func readCount(ofAtLeast least: Int) throws(KafkaWireError) -> Int? {
        let count = self.isFlexible ? try self.readUnsigned() - 1 : Int(try self.readInt32())
        if count == -1 { return nil }
        guard count >= 0, count <= self.remaining / max(1, least) else {
            throw KafkaWireError(message: "a list of \(count) in \(self.remaining) bytes")
        }
        return count
    }

    /// Reads a list; an absent one is empty.
    mutating func readList<Element>(
        ofAtLeast least: Int,
        limit: Int = .max,
        _ read: (inout KafkaReader) throws(KafkaWireError) -> Element
    ) throws(KafkaWireError) -> [Element] {
        let count = try self.readCount(ofAtLeast: least) ?? 0
        guard count <= limit else {
            throw KafkaWireError(message: "a list of \(count) elements; the limit is \(limit)")
        }
        var elements: [Element] = []
        for _ in 0..<count { elements.append(try read(&self)) }
        return elements
    }

    /// Skips the tagged fields that later versions append to a structure.
    mutating func skipTags() throws(KafkaWireError) {
        _ = try self.readTags(keeping: nil)
    }

    /// Reads the tagged fields, and returns a reader for the one with this tag, if there is one.
    mutating func readTags(keeping wanted: Int?) throws(KafkaWireError) -> KafkaReader? {
        guard self.isFlexible else { return nil }
        let count = try self.readUnsigned()
        guard count <= self.remaining / 2 else {
            throw KafkaWireError(message: "\(count) tagged fields in \(self.remaining) bytes")
        }
        var field: KafkaReader?
        for _ in 0..<count {
            let (tag, size) = (try self.readUnsigned(), try self.readUnsigned())
            if tag == wanted {
                field = KafkaReader(try self.read(size), isFlexible: true)
            } else {
                try self.skip(size)
            }
        }
        return field
    }
}
