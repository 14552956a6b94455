// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The plain-text commands that ZooKeeper answers on its client port.
///
/// Only read-only commands are included, so no configuration can make a probe reset statistics or change tracing.
/// Commands that dump every session or watch are omitted because they are expensive.
package enum FourLetterWord: String, CaseIterable, Hashable, Sendable {
    /// The settings and, in an ensemble, the members.
    case conf
    /// Whether the server accepts writes.
    case isro
    /// All metrics, one `key<TAB>value` per line.
    case mntr
    /// Whether the process is alive, which says nothing about a quorum.
    case ruok
    /// Version, mode and last transaction; the only word allowed by default.
    case srvr

    /// `mntr` of a large server is about 20 KB.
    private static let readLimit = 1 << 20

    package func exchange(with address: String, port: UInt16, timeout: Duration) -> SocketExchange {
        SocketExchange(
            address: address,
            port: port,
            send: Array(self.rawValue.utf8),
            readLimit: Self.readLimit,
            until: .end,
            timeout: timeout
        )
    }
}

/// The unparsed result of a four-letter word.
package enum FourLetterAnswer: Hashable, Sendable {
    case text(String)
    /// The server runs and has no quorum, or is still starting.
    case notServing
    /// The word is not on the server's whitelist, which says nothing about its health.
    case notPermitted
    /// The connection was closed without a byte: an unknown word, or not ZooKeeper at all.
    case empty
    /// Nothing listens on the port.
    case refused
    /// Bytes that no ZooKeeper sends.
    case garbage(String)
    /// Nothing is known about the target; see ``SocketReply/Outcome``.
    case unknown(SocketReply.Outcome)

    private static let notServingSentence = "This ZooKeeper instance is not currently serving requests"
    private static let notPermittedEnding = "is not executed because it is not in the whitelist."

    package init(_ reply: SocketReply) {
        switch reply.outcome {
        case .completed where reply.bytes.isEmpty: self = .empty
        case .completed: self = Self.sentence(reply.bytes) ?? Self.text(reply.bytes)
        case .refused: self = .refused
        // A server that is starting sends its message but does not close the connection.
        case .timedOut(.reply), .reset: self = Self.sentence(reply.bytes) ?? .unknown(reply.outcome)
        case let outcome: self = .unknown(outcome)
        }
    }

    /// The two answers that are one whole line, recognised with or without the end of the connection.
    private static func sentence(_ bytes: [UInt8]) -> Self? {
        guard bytes.firstIndex(of: UInt8(ascii: "\n")) == bytes.count - 1 else { return nil }
        let line = String(decoding: bytes, as: UTF8.self).trimmingBlanks
        if line == self.notServingSentence { return .notServing }
        return line.hasSuffix(self.notPermittedEnding) ? .notPermitted : nil
    }

    private static func text(_ bytes: [UInt8]) -> Self {
        let isText = bytes.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == 0x0A || $0 == 0x0D || $0 == 0x09 }
        guard isText, let text = String(validating: bytes, as: UTF8.self) else {
            return .garbage("\(bytes.count) bytes that are not text")
        }
        return .text(text)
    }
}

/// An answer that does not have the expected format.
package struct UnreadableAnswer: Error, Hashable, Sendable, CustomStringConvertible {
    /// The problem, including the name of the command.
    package var description: String

    package init(_ description: String) {
        self.description = description
    }
}

/// Byte-based string helpers.
///
/// Unicode-aware splitting took longer than all other handling of an answer.
extension StringProtocol where SubSequence == Substring {
    /// The lines that are not empty.
    var lines: [Substring] {
        Substring(self).utf8.split(separator: UInt8(ascii: "\n")).map { Substring($0) }
    }

    /// Without blanks and line ends at either side.
    var trimmingBlanks: Substring {
        let text = Substring(self)
        let isText = { (byte: UInt8) in byte != UInt8(ascii: " ") && !(0x09...0x0D).contains(byte) }
        guard let first = text.utf8.firstIndex(where: isText), let last = text.utf8.lastIndex(where: isText) else {
            return ""
        }
        return text[first..<text.utf8.index(after: last)]
    }

    /// The text after a colon or another separator of one byte, if the separator is there at all.
    func splitOnce(at separator: Unicode.Scalar) -> (key: Substring, value: Substring)? {
        let text = Substring(self)
        return text.utf8.firstIndex(of: UInt8(ascii: separator)).map { position in
            (text[..<position], text[text.utf8.index(after: position)...])
        }
    }
}
