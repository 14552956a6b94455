// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The reason that bytes from a JVM could not be decoded.
package enum WireError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The bytes are valid so far, and more must follow.
    case incomplete
    case malformed(String)
    /// The reply exceeds the limit that the text names.
    case tooLarge(String)
    /// The JVM stopped in the middle of a value that it cannot serialize.
    case aborted

    package var description: String {
        switch self {
        case .incomplete: "the reply is incomplete"
        case .malformed(let reason): "invalid RMI reply: \(reason)"
        case .tooLarge(let limit): "the reply exceeds the limit of \(limit); read a smaller attribute"
        case .aborted: "the JVM cannot serialize the value"
        }
    }
}

/// Reads the big-endian numbers and the strings of Java's `DataInput`.
struct ByteReader {
    /// The most bytes in one reply; a number takes about 100, and a memory pool's usage 2,000.
    static let sizeLimit = 256 << 10

    private let bytes: [UInt8]
    private var position = 0

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    /// Throws unless `count` more bytes are present, so that no declared length is trusted.
    func require(_ count: Int) throws(WireError) {
        guard count >= 0 else { throw .malformed("a negative length") }
        guard count <= Self.sizeLimit - self.position else { throw .tooLarge("\(Self.sizeLimit >> 10) KiB") }
        guard count <= self.bytes.count - self.position else { throw .incomplete }
    }

    func peek() throws(WireError) -> UInt8 {
        try self.require(1)
        return self.bytes[self.position]
    }

    mutating func byte() throws(WireError) -> UInt8 {
        let byte = try self.peek()
        self.position += 1
        return byte
    }

    mutating func take(_ count: Int) throws(WireError) -> [UInt8] {
        try self.require(count)
        self.position += count
        return Array(self.bytes[(self.position - count)..<self.position])
    }

    mutating func integer<Number: FixedWidthInteger>(_: Number.Type) throws(WireError) -> Number {
        var bits: UInt64 = 0
        for byte in try self.take(Number.bitWidth / 8) { bits = bits << 8 | UInt64(byte) }
        return Number(truncatingIfNeeded: bits)
    }

    /// Reads a string with a two-byte length.
    mutating func text() throws(WireError) -> String {
        try self.text(ofLength: Int(try self.integer(UInt16.self)))
    }

    /// Reads modified UTF-8, which encodes each UTF-16 unit separately.
    mutating func text(ofLength length: Int) throws(WireError) -> String {
        var rest = try self.take(length)[...]
        guard rest.contains(where: { $0 >= 0x80 }) else { return String(decoding: rest, as: UTF8.self) }
        var units: [UInt16] = []
        while let first = rest.popFirst() {
            let following = first < 0x80 ? 0 : first >> 5 == 0b110 ? 1 : first >> 4 == 0b1110 ? 2 : -1
            guard following >= 0, following <= rest.count, rest.prefix(following).allSatisfy({ $0 >> 6 == 0b10 }) else {
                throw .malformed("a string is not modified UTF-8")
            }
            var unit = UInt16(following == 0 ? first : first & 0x1F)
            for byte in rest.prefix(following) { unit = unit << 6 | UInt16(byte & 0x3F) }
            rest = rest.dropFirst(following)
            units.append(unit)
        }
        return String(decoding: units, as: UTF16.self)
    }
}
