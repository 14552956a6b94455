// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A half-open range of a file, from `start` up to `end`.
///
/// A span names its file, so a diagnostic can point into another runbook or into the configuration. An empty span marks
/// the place where something is missing.
public struct SourceSpan: Hashable, Sendable {
    /// The interned path, because each step has dozens of spans and copying a number is free.
    @usableFromInline let file: SourcePath
    public var start: SourcePosition
    public var end: SourcePosition

    package init(path: String, start: SourcePosition, end: SourcePosition) {
        self.init(SourcePath(path), start: start, end: end)
    }

    /// Creates a span from an interned path.
    @inlinable
    public init(_ file: SourcePath, start: SourcePosition, end: SourcePosition) {
        self.file = file
        self.start = start
        self.end = max(start, end)
    }

    package var path: String { self.file.text }

    /// The interned path, which is faster to compare than the text.
    package var pathNumber: SourcePath { self.file }

    /// Whether both spans are in the same file.
    package func isInFile(of other: Self) -> Bool { self.file == other.file }

    /// Returns a span for a whole file, used when no single line is at fault.
    ///
    /// An empty path means that no file is at fault either.
    package static func wholeFile(_ path: String) -> Self {
        let nowhere = SourcePosition(line: 0, column: 0, offset: 0)
        return Self(SourcePath(path), start: nowhere, end: nowhere)
    }

    @inlinable public var isWholeFile: Bool { self.start.line == 0 }

    @inlinable public var isEmpty: Bool { self.start.offset == self.end.offset }

    @inlinable public var utf8Range: Range<Int> { self.start.offset..<self.end.offset }

    /// The empty span at the end of this one.
    package var tail: Self { Self(self.file, start: self.end, end: self.end) }

    /// The span from the start of this one to the end of the other.
    ///
    /// Both must lie in one file; otherwise this one is returned unchanged.
    package func joined(with other: Self) -> Self {
        guard self.file == other.file, !self.isWholeFile, !other.isWholeFile else { return self }
        return Self(self.file, start: min(self.start, other.start), end: max(self.end, other.end))
    }

    package func contains(_ other: Self) -> Bool {
        self.file == other.file && self.start <= other.start && other.end <= self.end
    }

    package func contains(utf8Offset: Int) -> Bool {
        self.start.offset <= utf8Offset && utf8Offset < self.end.offset
    }
}

extension SourceSpan: Codable {
    private enum CodingKeys: String, CodingKey {
        case path
        case start
        case end
    }

    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            path: try values.decode(String.self, forKey: .path),
            start: try values.decode(SourcePosition.self, forKey: .start),
            end: try values.decode(SourcePosition.self, forKey: .end)
        )
    }

    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(self.path, forKey: .path)
        try values.encode(self.start, forKey: .start)
        try values.encode(self.end, forKey: .end)
    }
}

extension SourceSpan: CustomStringConvertible {
    public var description: String {
        guard !self.isWholeFile else { return self.path }
        return self.path.isEmpty ? "\(self.start)" : "\(self.path):\(self.start)"
    }
}
