// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The part of RESP2, the Redis protocol, that the probe needs.
enum RedisProtocol {
    enum Reply: Hashable {
        /// A simple string or a bulk string.
        case text(String)
        case error(String)
        /// More bytes are needed.
        case incomplete
        case malformed
    }

    private static let lineEnd = Array("\r\n".utf8)

    /// Encodes a command as an array of bulk strings, so that its arguments can contain any bytes.
    static func command(_ words: [String]) -> [UInt8] {
        Array("*\(words.count)\r\n".utf8) + words.flatMap { "$\($0.utf8.count)\r\n\($0)\r\n".utf8 }
    }

    /// Reads the reply to `PUBSUB NUMSUB` for one channel; returns `nil` for any other reply.
    static func subscribers(of channel: String, in bytes: ArraySlice<UInt8>) -> Int64? {
        let start = Array("*2\r\n$\(channel.utf8.count)\r\n\(channel)\r\n:".utf8)
        let rest = bytes.dropFirst(start.count)
        guard bytes.starts(with: start), let end = rest.firstRange(of: self.lineEnd) else {
            return nil
        }
        return Int64(String(decoding: rest[..<end.lowerBound], as: UTF8.self))
    }

    /// Removes the first reply from `bytes`.
    static func takeReply(from bytes: inout ArraySlice<UInt8>) -> Reply {
        guard let type = bytes.first else {
            return .incomplete
        }
        guard "+-$".utf8.contains(type) else {
            return .malformed
        }
        guard let end = bytes.firstRange(of: self.lineEnd) else {
            return .incomplete
        }
        let line = String(decoding: bytes[..<end.lowerBound].dropFirst(), as: UTF8.self)
        bytes = bytes[end.upperBound...]
        guard type == UInt8(ascii: "$") else {
            return type == UInt8(ascii: "+") ? .text(line) : .error(line)
        }
        guard let length = Int(line), length >= 0 else {
            return .malformed
        }
        guard length <= bytes.count - self.lineEnd.count else {
            return .incomplete
        }
        guard bytes.dropFirst(length).starts(with: self.lineEnd) else {
            return .malformed
        }
        defer { bytes = bytes.dropFirst(length + self.lineEnd.count) }
        return .text(String(decoding: bytes.prefix(length), as: UTF8.self))
    }
}
