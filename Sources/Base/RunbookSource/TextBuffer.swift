// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A long text that is put together of short pieces.
///
/// A `String` looks at every piece that it takes in; these bytes are looked at once, when all of them are there.
struct TextBuffer {
    private var bytes: [UInt8] = []

    var string: String { String(decoding: self.bytes, as: UTF8.self) }

    /// Whether it has as much as a pipe takes at once.
    var isFull: Bool { self.bytes.count >= 64 << 10 }

    mutating func removeAll() {
        self.bytes.removeAll(keepingCapacity: true)
    }

    mutating func write(_ text: String) {
        var text = text
        text.withUTF8 { self.bytes.append(contentsOf: $0) }
    }

    /// A few signs of ASCII.
    @inline(__always)
    mutating func write(signs: StaticString) {
        signs.withUTF8Buffer { for byte in $0 { self.bytes.append(byte) } }
    }

    mutating func write(_ character: Unicode.Scalar, times count: Int) {
        self.bytes.append(contentsOf: repeatElement(UInt8(ascii: character), count: count))
    }

    /// - Returns: how many digits it has.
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
