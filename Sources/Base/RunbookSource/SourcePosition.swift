// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A position in a file, as a line and column and as a byte offset.
///
/// Lines and columns start at 1. Columns count Unicode scalars, as libyaml and most compilers do. For UTF-16 columns,
/// use ``SourceFile/utf16Column(of:)``. The offset counts UTF-8 bytes from the start of the file, including any byte
/// order mark.
public struct SourcePosition: Hashable, Sendable, Codable {
    // 32 bits are enough, because runbooks have at most a few megabytes, and every syntax node has four of these.
    @usableFromInline var storedLine: UInt32
    @usableFromInline var storedColumn: UInt32
    @usableFromInline var storedOffset: UInt32

    @inlinable
    public init(line: Int, column: Int, offset: Int) {
        self.storedLine = UInt32(clamping: line)
        self.storedColumn = UInt32(clamping: column)
        self.storedOffset = UInt32(clamping: offset)
    }

    @inlinable public var line: Int { Int(self.storedLine) }
    @inlinable public var column: Int { Int(self.storedColumn) }
    @inlinable public var offset: Int { Int(self.storedOffset) }

    private enum CodingKeys: String, CodingKey {
        case storedLine = "line"
        case storedColumn = "column"
        case storedOffset = "offset"
    }
}

extension SourcePosition: Comparable {
    @inlinable
    public static func < (left: Self, right: Self) -> Bool {
        left.storedOffset < right.storedOffset
    }
}

extension SourcePosition: CustomStringConvertible {
    public var description: String { "\(self.line):\(self.column)" }
}
