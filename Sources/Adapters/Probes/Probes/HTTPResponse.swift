// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An HTTP response, parsed from the bytes of a closed connection.
package struct HTTPResponse: Hashable, Sendable {
    package struct Field: Hashable, Sendable {
        package var name: String
        package var value: String

        package init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }

    /// The reason that bytes are not a complete HTTP response.
    package enum Malformed: String, Error, Hashable, Sendable {
        case notHTTP = "the response does not start with an HTTP status line"
        case headersUnfinished = "the headers are incomplete"
        case tooManyHeaders = "the response has more than 64 KiB of headers"
        case badHeader = "a header line has no colon"
        case bodyCutShort = "the body is shorter than announced"
        case badLength = "the Content-Length is not a number"
        case badChunk = "the chunked encoding of the body is invalid"
    }

    private static let headerSizeLimit = 64 << 10

    package var status: Int
    package var reason: String
    /// The headers in their original order.
    package var headers: [Field]
    package var body: [UInt8]
    /// Whether the reader stopped at its limit, so that the body may be incomplete.
    package let isTruncated: Bool

    /// Reads a response whose end is the end of the bytes, or earlier if it says so itself.
    ///
    /// If the reader stopped at its limit (`isTruncated`), the body is the part that arrived.
    package init(parsing bytes: [UInt8], isTruncated: Bool = false) throws(Malformed) {
        self.isTruncated = isTruncated
        var position = 0
        var lines = try Self.head(of: bytes, from: &position)
        // Interim responses, such as 103 Early Hints, precede the real one.
        while case let status = try Self.statusLine(lines[0]).0, status < 200, status != 101 {
            lines = try Self.head(of: bytes, from: &position)
        }
        (self.status, self.reason) = try Self.statusLine(lines[0])
        self.headers = []
        for line in lines.dropFirst() { self.headers.append(try Self.field(line)) }
        self.body = []
        if self.mayHaveBody {
            self.body = try Self.body(of: Array(bytes[position...]), headers: self.headers, isTruncated: isTruncated)
        }
    }

    /// Whether the response marks its own end, so that it is complete although the connection stays open.
    var isDelimited: Bool {
        !self.mayHaveBody || self.header("Content-Length") != nil || Self.isChunked(self.headers)
    }

    private var mayHaveBody: Bool { self.status != 204 && self.status != 304 }

    private static func isChunked(_ headers: [Field]) -> Bool {
        self.value(of: "Transfer-Encoding", in: headers)?.lowercased().hasSuffix("chunked") == true
    }

    /// The status line and the header lines.
    private static func head(of bytes: [UInt8], from position: inout Int) throws(Malformed) -> [[UInt8]] {
        guard bytes[position...].starts(with: Array("HTTP/1.".utf8)) else { throw .notHTTP }
        var lines: [[UInt8]] = []
        while true {
            guard position < Self.headerSizeLimit else { throw .tooManyHeaders }
            guard let end = bytes[position...].firstIndex(of: UInt8(ascii: "\n")) else { throw .headersUnfinished }
            var line = Array(bytes[position..<end])
            if line.last == UInt8(ascii: "\r") { line.removeLast() }
            position = end + 1
            if line.isEmpty { return lines }
            // A line that begins with a blank continues the header before it.
            let rest = line.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
            if rest.count < line.count, lines.count > 1 {
                lines[lines.count - 1] += [UInt8(ascii: " ")] + rest
            } else {
                lines.append(line)
            }
        }
    }

    /// The value of the first header of this name, whatever its case.
    package func header(_ name: String) -> String? {
        Self.value(of: name, in: self.headers)
    }

    private static func value(of name: String, in headers: [Field]) -> String? {
        headers.first { $0.name.lowercased() == name.lowercased() }?.value
    }

    private static func statusLine(_ line: [UInt8]) throws(Malformed) -> (Int, String) {
        // HTTP/1.1 200 OK, where the reason may be missing.
        let text = String(decoding: line, as: UTF8.self)
        let parts = text.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count >= 2, parts[1].utf8.count == 3, let status = Int(parts[1]), status >= 100 else {
            throw .notHTTP
        }
        return (status, parts.count == 3 ? String(parts[2]) : "")
    }

    private static func field(_ line: [UInt8]) throws(Malformed) -> Field {
        guard let colon = line.firstIndex(of: UInt8(ascii: ":")), colon > 0 else { throw .badHeader }
        func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }
        var value = line[(colon + 1)...].drop(while: isBlank)
        while let last = value.last, isBlank(last) { value.removeLast() }
        return Field(
            name: String(decoding: line[..<colon], as: UTF8.self),
            value: String(decoding: value, as: UTF8.self)
        )
    }

    private static func body(of rest: [UInt8], headers: [Field], isTruncated: Bool) throws(Malformed) -> [UInt8] {
        if self.isChunked(headers) {
            var body: [UInt8] = []
            do throws(Malformed) {
                try self.joinChunks(rest, into: &body)
            } catch {
                guard isTruncated, error == .bodyCutShort else { throw error }
            }
            return body
        }
        guard let announced = self.value(of: "Content-Length", in: headers) else { return rest }
        // A proxy may have joined two equal headers with a comma.
        guard let length = Int(announced.prefix { $0 != "," }), length >= 0 else { throw .badLength }
        guard rest.count >= length || isTruncated else { throw .bodyCutShort }
        return Array(rest.prefix(length))
    }

    private static func joinChunks(_ bytes: [UInt8], into body: inout [UInt8]) throws(Malformed) {
        var rest = bytes[...]
        while true {
            guard let end = rest.firstIndex(of: UInt8(ascii: "\n")) else { throw .bodyCutShort }
            let digits = rest[..<end].prefix { $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: "\r") }
            let text = String(decoding: digits, as: UTF8.self).trimmingSpaces
            guard let size = Int(text, radix: 16), size >= 0 else { throw .badChunk }
            rest = rest[(end + 1)...]
            if size == 0 { return }
            body.append(contentsOf: rest.prefix(size))
            guard rest.count >= size else { throw .bodyCutShort }
            rest = rest.dropFirst(size)
            if rest.first == UInt8(ascii: "\r") { rest = rest.dropFirst() }
            guard rest.first == UInt8(ascii: "\n") else { throw rest.isEmpty ? .bodyCutShort : .badChunk }
            rest = rest.dropFirst()
        }
    }
}

extension String {
    fileprivate var trimmingSpaces: Substring {
        var rest = self[...]
        while rest.last == " " { rest.removeLast() }
        return rest.drop { $0 == " " }
    }
}
