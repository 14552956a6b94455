// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunVocabulary

/// Encodes arbitrary text for mail, which needs short ASCII lines.
enum MailText {
    /// The maximum line length in bytes, without the line ending (RFC 5322 section 2.1.1).
    private static let lineLimit = 76
    /// The maximum number of text bytes in one encoded word.
    ///
    /// That gives 60 Base64 characters, or 72 with the delimiters, and the limit is 75.
    private static let encodedWordBytes = 45

    /// Returns a folded header line.
    ///
    /// Line breaks in the text become spaces, which prevents header injection.
    static func header(_ name: String, _ text: String) -> String {
        "\(name): \(Self.unstructured(text, indent: name.utf8.count + 2))\r\n"
    }

    /// Encodes an unstructured header value, such as a subject (RFC 5322 section 3.6.5, RFC 2047).
    static func unstructured(_ text: String, indent: Int) -> String {
        let line = SanitizedText.line(text, limit: OutboxMessage.titleLimit * 2)
        // Mail clients would decode text that looks like an encoded word, so such text must itself be encoded.
        let isPlain = line.utf8.allSatisfy { (0x20...0x7e).contains($0) } && !line.contains("=?")
        return isPlain ? Self.folded(line, indent: indent) : Self.encodedWords(line)
    }

    /// A display name (RFC 5322 section 3.2.4).
    static func phrase(_ text: String) -> String {
        let line = SanitizedText.line(text, limit: OutboxMessage.titleLimit)
        guard line.utf8.allSatisfy({ (0x20...0x7e).contains($0) }), !line.contains("=?") else {
            return Self.encodedWords(line)
        }
        return "\"" + line.flatMap { $0 == "\"" || $0 == "\\" ? ["\\", $0] : [$0] } + "\""
    }

    /// `=?utf-8?B?…?=`, as many as needed, each on its own line.
    private static func encodedWords(_ text: String) -> String {
        var words: [String] = []
        var bytes: [UInt8] = []
        func finish() {
            words.append("=?utf-8?B?\(Base64.text(bytes))?=")
            bytes = []
        }
        for scalar in text.unicodeScalars {
            // A word may not end inside a character.
            let encoded = Array(String(scalar).utf8)
            if bytes.count + encoded.count > Self.encodedWordBytes { finish() }
            bytes += encoded
        }
        if !bytes.isEmpty || words.isEmpty { finish() }
        return words.joined(separator: "\r\n ")
    }

    private static func folded(_ line: String, indent: Int) -> String {
        var result = ""
        var length = indent
        for (index, word) in line.split(separator: " ", omittingEmptySubsequences: false).enumerated() {
            if index > 0, length + 1 + word.utf8.count > Self.lineLimit, !word.isEmpty {
                result += "\r\n"
                length = 0
            }
            result += index > 0 ? " \(word)" : String(word)
            length += word.utf8.count + 1
        }
        return result
    }

    /// Body text in quoted-printable (RFC 2045 section 6.7), each line with its CRLF.
    static func quotedPrintable(_ text: String) -> [UInt8] {
        var result: [UInt8] = []
        for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
            let bytes = Array(line.utf8)
            var length = 0
            for (index, byte) in bytes.enumerated() {
                let isLast = index == bytes.count - 1
                let piece = Self.quoted(byte, isLast: isLast)
                // A soft line break needs one more column for its "=".
                if length + piece.count > Self.lineLimit - 1 {
                    result += Array("=\r\n".utf8)
                    length = 0
                }
                result += piece
                length += piece.count
            }
            result += Array("\r\n".utf8)
        }
        return result
    }

    private static func quoted(_ byte: UInt8, isLast: Bool) -> [UInt8] {
        switch byte {
        // Trailing white space may be stripped in transit.
        case 0x20 where !isLast, 0x09 where !isLast: [byte]
        case 0x21...0x3c, 0x3e...0x7e: [byte]
        default: [UInt8(ascii: "=")] + Self.hexadecimal(byte)
        }
    }

    static func hexadecimal(_ byte: UInt8) -> [UInt8] {
        let digits = Array("0123456789ABCDEF".utf8)
        return [digits[Int(byte >> 4)], digits[Int(byte & 15)]]
    }
}
