// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import TestSupport
import Testing

@testable import Probes

@Suite struct DNSQueryTests {
    private static func question() throws -> DNSQuery {
        try DNSQuery(name: "ab.c", type: .four, id: 0x1234)
    }

    private static let name: [UInt8] = [2, 0x61, 0x62, 1, 0x63, 0]

    /// Returns a response to the query that contains these records.
    private static func answer(_ records: [[UInt8]], flags: UInt16 = 0x8180) -> [UInt8] {
        [0x12, 0x34, UInt8(flags >> 8), UInt8(flags & 0xFF), 0, 1, 0, UInt8(records.count), 0, 0, 0, 0] + self.name
            + [0, 1, 0, 1] + records.joined()
    }

    private static func record(_ name: [UInt8], type: UInt8 = 1, _ data: [UInt8]) -> [UInt8] {
        name + [0, type, 0, 1, 0, 0, 0, 60, 0, UInt8(data.count)] + data
    }

    @Test func `a query matches the wire format`() throws {
        #expect(
            try Self.question().bytes == [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0] + Self.name + [0, 1, 0, 1]
        )
    }

    @Test func `addresses are read after compressed names`() throws {
        let bytes = Self.answer([
            Self.record([0xC0, 0x0C], type: 5, [1, 0x64, 0xC0, 0x0F]),
            Self.record([1, 0x64, 0xC0, 0x0F], [192, 0, 2, 1]),
            Self.record(Self.name, [192, 0, 2, 1]), Self.record(Self.name, [10, 0, 0, 255]),
        ])
        #expect(try Self.question().answer(in: bytes).addresses == ["192.0.2.1", "10.0.0.255"])
    }

    @Test func `a referral and an unresolved CNAME are not an empty answer`() throws {
        func gap(_ flags: UInt16, answers: [UInt8] = [], authorities: [UInt8] = []) throws -> DNSQuery.Answer.Gap? {
            var bytes = Self.answer((answers + authorities).map { Self.record(Self.name, type: $0, [0]) }, flags: flags)
            (bytes[7], bytes[9]) = (UInt8(answers.count), UInt8(authorities.count))
            return try Self.question().answer(in: bytes).gap
        }
        let (ns, cname, soa): (UInt8, UInt8, UInt8) = (2, 5, 6)
        let (plain, authoritative, recursive): (UInt16, UInt16, UInt16) = (0x8100, 0x8500, 0x8180)
        #expect(try gap(plain, authorities: [ns]) == .referral)
        #expect(try gap(recursive, authorities: [ns]) == .referral)
        #expect(try gap(plain) == .referral)
        #expect(try gap(authoritative, answers: [cname]) == .alias)
        #expect(try gap(authoritative, answers: [cname], authorities: [ns]) == .alias)
        #expect(try gap(authoritative, answers: [cname], authorities: [soa]) == nil)
        #expect(try gap(authoritative) == nil)
        #expect(try gap(recursive, authorities: [soa, ns]) == nil)
        #expect(try gap(recursive, answers: [cname]) == nil)
    }

    @Test func `names match case-insensitively, and an error code without records is returned`() throws {
        var bytes = Self.answer([Self.record([0xC0, 0x0C], [1, 2, 3, 4])])
        bytes[13] = 0x41
        #expect(try Self.question().answer(in: bytes).addresses == ["1.2.3.4"])
        #expect(try Self.question().answer(in: Self.answer([], flags: 0x8183)).code == 3)
        let bare: [UInt8] = [0x12, 0x34, 0x81, 0x85, 0, 0, 0, 0, 0, 0, 0, 0]
        #expect(try Self.question().answer(in: bare).code == 5)
    }

    @Test(
        arguments: [
            [], [0x12], [0x12, 0x35, 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0],
            [0x12, 0x34, 0x01, 0x80, 0, 1, 0, 0, 0, 0, 0, 0],
            [0x12, 0x34, 0x81, 0x80, 0, 0, 0, 0, 0, 0, 0, 0], [0x12, 0x34, 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0],
            // Compression pointers that point to themselves, forward, and in a cycle.
            answer([record([0xC0, 0x16], [1, 2, 3, 4])]), answer([record([0xC0, 0xFF], [1, 2, 3, 4])]),
            answer([record([0xC0], [])]), answer([record([0x80, 1], [1, 2, 3, 4])]),
            // A three-byte address, and a truncated one.
            answer([record(name, [1, 2, 3])]), Array(answer([record(name, [1, 2, 3, 4])]).dropLast()),
            // Truncated by the server.
            answer([record(name, [1, 2, 3, 4])], flags: 0x8380),
        ] as [[UInt8]]
    )
    func `a malformed response is refused`(bytes: [UInt8]) {
        #expect(throws: DNSQuery.Malformed.self) { try Self.question().answer(in: bytes) }
    }

    // No input makes the parser crash or loop.
    @Test func `random bytes never crash the parser`() throws {
        var generator = SeededGenerator(seed: 7)
        let whole = Self.answer([
            Self.record([0xC0, 0x0C], type: 5, [1, 0x64, 0xC0, 0x0F]),
            Self.record([1, 0x64, 0xC0, 0x0F], [192, 0, 2, 1]),
        ])
        var refused = 0
        for _ in 0..<20_000 {
            var bytes = whole
            for _ in 0..<Int.random(in: 1...4, using: &generator) {
                bytes[Int.random(in: 2..<bytes.count, using: &generator)] = UInt8.random(in: 0...255, using: &generator)
            }
            bytes.removeLast(Int.random(in: 0...2, using: &generator))
            do {
                _ = try Self.question().answer(in: bytes)
            } catch {
                refused += 1
            }
        }
        #expect(refused > 1_000)
    }
}
