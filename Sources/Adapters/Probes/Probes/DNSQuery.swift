// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLinux
package import RunVocabulary

/// A DNS query and the parser for its response (RFC 1035, RFC 3596).
///
/// The bytes are those of a bare message. Over TCP it is preceded by a two-byte length.
package struct DNSQuery: Hashable, Sendable {
    /// A server's response.
    package struct Answer: Hashable, Sendable {
        /// The reason why a reply without an error and without addresses does not answer the question.
        package enum Gap: Hashable, Sendable {
            /// Other servers are responsible for the name.
            case referral
            /// The name is a CNAME, and the server did not resolve its target.
            case alias
        }

        /// The response code: 0 for success, 3 if the name does not exist, and any other value if the server cannot
        /// answer.
        package var code: UInt8
        /// In the server's order, at most ``DNSQuery/addressLimit``.
        package var addresses: [String]
        /// `nil` if an empty list of addresses is definite.
        package var gap: Gap?
    }

    package struct Malformed: Error, Hashable, Sendable {
        package let message: String
    }

    package static let addressLimit = 256
    private static let pointerLimit = 32

    private let name: [UInt8]
    private let type: DNSAddressType
    private let id: UInt16

    /// Creates a query, or throws if `name` is not a valid DNS name.
    package init(name: String, type: DNSAddressType, id: UInt16) throws(Malformed) {
        let labels = (name.hasSuffix(".") ? name.dropLast() : name[...]).split(
            separator: ".",
            omittingEmptySubsequences: false
        )
        var bytes: [UInt8] = []
        for label in labels {
            guard (1...63).contains(label.utf8.count) else {
                throw Malformed(message: "'\(name)' is not a valid DNS name: each label must have 1 to 63 characters")
            }
            guard label.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
                throw Malformed(message: "'\(name)' is not a valid DNS name; write non-ASCII names in Punycode (xn--…)")
            }
            bytes.append(UInt8(label.utf8.count))
            bytes += label.utf8
        }
        guard bytes.count < 255 else {
            throw Malformed(message: "'\(name.prefix(60))…' is longer than 253 characters")
        }
        self.name = bytes + [0]
        self.type = type
        self.id = id
    }

    private var typeNumber: UInt16 {
        switch self.type {
        case .four: 1
        case .six: 28
        }
    }

    /// The encoded query, with recursion desired and class IN.
    package var bytes: [UInt8] {
        Self.pair(self.id) + [0x01, 0x00, 0, 1, 0, 0, 0, 0, 0, 0] + self.name + Self.pair(self.typeNumber) + [0, 1]
    }

    private static func pair(_ number: UInt16) -> [UInt8] {
        [UInt8(number >> 8), UInt8(number & 0xFF)]
    }

    /// Reads the message that a server sent in answer to this question.
    package func answer(in message: [UInt8]) throws(Malformed) -> Answer {
        var reader = Reader(bytes: message)
        let id = try reader.number()
        let flags = try reader.number()
        guard id == self.id, flags & 0x8000 != 0 else {
            throw Malformed(message: "the response does not match the query")
        }
        let (questions, records) = (try reader.number(), try reader.number())
        let authorities = try reader.number()
        _ = try reader.number()
        let code = UInt8(flags & 0x0F)
        // A server that refuses may leave the question out.
        guard questions == 1 || questions == 0 && code != 0 else {
            throw Malformed(message: "the response has \(questions) questions instead of one")
        }
        if questions == 1 {
            let name = try reader.name()
            guard Self.isSame(name, self.name), try reader.number() == self.typeNumber, try reader.number() == 1 else {
                throw Malformed(message: "the response is for another query")
            }
        }
        guard code == 0 else {
            return Answer(code: code, addresses: [])
        }
        guard flags & 0x0200 == 0 else {
            throw Malformed(message: "the response is truncated")
        }
        var addresses: [String] = []
        var types: Set<UInt16> = []
        for _ in 0..<records {
            let (type, kind, data) = try reader.record()
            types.insert(type)
            // Skip records of other types, such as the CNAMEs that lead to the address.
            guard type == self.typeNumber, kind == 1 else { continue }
            guard let text = Self.text(data) else {
                throw Malformed(message: "an address has \(data.count) bytes")
            }
            if addresses.count < Self.addressLimit, !addresses.contains(text) { addresses.append(text) }
        }
        guard addresses.isEmpty else {
            return Answer(code: code, addresses: addresses)
        }
        for _ in 0..<authorities { types.insert(try reader.record().type) }
        return Answer(code: code, addresses: [], gap: Self.gap(flags: flags, types: types))
    }

    /// Tells a reply that leaves the question open from one that says "no address" (RFC 2308, section 2.2).
    private static func gap(flags: UInt16, types: Set<UInt16>) -> Answer.Gap? {
        let (isAuthoritative, isRecursive) = (flags & 0x0400 != 0, flags & 0x0080 != 0)
        let (hasNS, hasCNAME, hasSOA) = (types.contains(2), types.contains(5), types.contains(6))
        if hasSOA || isRecursive && !hasNS { return nil }
        if hasCNAME { return .alias }
        return isAuthoritative ? nil : .referral
    }

    /// Compares names case-insensitively, because servers may change the case.
    private static func isSame(_ left: [UInt8], _ right: [UInt8]) -> Bool {
        func lower(_ byte: UInt8) -> UInt8 { (0x41...0x5A).contains(byte) ? byte + 0x20 : byte }
        return left.count == right.count && zip(left, right).allSatisfy { lower($0) == lower($1) }
    }

    private static func text(_ address: [UInt8]) -> String? {
        guard address.count == 4 || address.count == 16 else { return nil }
        var room = [CChar](repeating: 0, count: 64)
        let isWritten = unsafe address.withUnsafeBytes { bytes in
            unsafe room.withUnsafeMutableBufferPointer { room in
                unsafe inet_ntop(
                    bytes.count == 4 ? AF_INET : AF_INET6,
                    bytes.baseAddress,
                    room.baseAddress,
                    socklen_t(room.count)
                ) != nil
            }
        }
        guard isWritten else { return nil }
        return String(decoding: room.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private struct Reader {
        let bytes: [UInt8]
        var position = 0

        private static let short = Malformed(message: "the response is incomplete")

        mutating func bytes(_ count: Int) throws(Malformed) -> [UInt8] {
            guard self.bytes.count - self.position >= count else { throw Self.short }
            defer { self.position += count }
            return Array(self.bytes[self.position..<self.position + count])
        }

        mutating func number() throws(Malformed) -> UInt16 {
            let pair = try self.bytes(2)
            return UInt16(pair[0]) << 8 | UInt16(pair[1])
        }

        mutating func record() throws(Malformed) -> (type: UInt16, kind: UInt16, data: [UInt8]) {
            _ = try self.name()
            let (type, kind) = (try self.number(), try self.number())
            _ = try self.bytes(4)
            let length = try self.number()
            return (type, kind, try self.bytes(Int(length)))
        }

        /// Reads a compressed name.
        ///
        /// Pointers must point backwards, which prevents loops.
        mutating func name() throws(Malformed) -> [UInt8] {
            var name: [UInt8] = []
            var place = self.position
            var bound = place
            var end: Int?
            for _ in 0..<(DNSQuery.pointerLimit + 128) {
                guard place < self.bytes.count else { throw Self.short }
                let length = self.bytes[place]
                switch length >> 6 {
                case 0:
                    let next = place + 1 + Int(length)
                    guard next <= self.bytes.count else { throw Self.short }
                    name += self.bytes[place..<next]
                    guard name.count <= 255 else { throw Malformed(message: "a name in the response is too long") }
                    place = next
                    if length == 0 {
                        self.position = end ?? next
                        return name
                    }
                case 3:
                    guard place + 1 < self.bytes.count else { throw Self.short }
                    let target = Int(length & 0x3F) << 8 | Int(self.bytes[place + 1])
                    guard target < bound else { throw Malformed(message: "a name in the response points forward") }
                    end = end ?? place + 2
                    (place, bound) = (target, target)
                default: throw Malformed(message: "a name in the response has an unknown label type")
                }
            }
            throw Malformed(message: "a name in the response is unterminated")
        }
    }
}

extension SocketProber {
    /// Queries one server over TCP, where responses are neither truncated nor easily spoofed.
    package func resolve(
        _ question: DNSQuery,
        at server: String,
        port: UInt16,
        timeout: Duration
    ) async throws(SocketFailure) -> Result<DNSQuery.Answer, DNSQuery.Malformed> {
        let end = ContinuousClock.now + timeout
        var connection = try await self.connect(to: server, port: port, timeout: timeout)
        let bytes = question.bytes
        let framed = [UInt8(bytes.count >> 8), UInt8(bytes.count & 0xFF)] + bytes
        let length = try await connection.exchange(framed, receiving: 2, timeout: end - .now)
        let count = Int(length[0]) << 8 | Int(length[1])
        let message = try await connection.receive(count, timeout: end - .now)
        connection.close()
        do throws(DNSQuery.Malformed) {
            return .success(try question.answer(in: message))
        } catch {
            return .failure(error)
        }
    }
}
