// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A buffer for building a long text from short pieces.
///
/// A `String` validates every appended piece, whereas these bytes are validated once at the end.
struct TextBuffer {
    private var bytes: [UInt8] = []

    var string: String { String(decoding: self.bytes, as: UTF8.self) }

    /// Whether it holds a full pipe buffer's worth.
    var isFull: Bool { self.bytes.count >= 64 << 10 }

    mutating func removeAll() {
        self.bytes.removeAll(keepingCapacity: true)
    }

    mutating func write(_ text: String) {
        var text = text
        text.withUTF8 { self.bytes.append(contentsOf: $0) }
    }

    /// Appends a short ASCII literal.
    @inline(__always)
    mutating func write(signs: StaticString) {
        signs.withUTF8Buffer { for byte in $0 { self.bytes.append(byte) } }
    }

    mutating func write(_ character: Unicode.Scalar, times count: Int) {
        self.bytes.append(contentsOf: repeatElement(UInt8(ascii: character), count: count))
    }

    /// Appends a number, and returns its digit count.
    @discardableResult
    mutating func write(number: Int) -> Int {
        let start = self.bytes.count
        if number >= 10 {
            self.write(number: number / 10)
        }
        self.bytes.append(UInt8(ascii: "0") + UInt8(number.magnitude % 10))
        return self.bytes.count - start
    }
}
