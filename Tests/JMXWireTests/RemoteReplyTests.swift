// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import JMXFuzzer
import JMXWire
import TestSupport
import Testing

/// Tests the decoder with replies that were recorded from OpenJDK 17, and with damaged and hostile ones.
@Suite struct RemoteReplyTests {
    private static let seeds = URL(filePath: #filePath).deletingLastPathComponent()
        .appending(path: "../../Fuzzing/jmx-seeds").standardized
    private static let head: [UInt8] = [0x51, 0xAC, 0xED, 0, 5, 0x77, 15, 1] + [UInt8](repeating: 0, count: 14)
    private static let firstHandle: [UInt8] = [0x71, 0, 0x7E, 0, 0]

    private static func recorded(_ name: String) throws -> [UInt8] {
        Array(try Data(contentsOf: self.seeds.appending(path: name)))
    }

    /// Describes a class without fields, up to its superclass.
    private static func description(_ name: String) -> [UInt8] {
        let version = [UInt8](repeating: 0, count: 8)
        return [0x72, 0, UInt8(name.utf8.count)] + Array(name.utf8) + version + [2, 0, 0, 0x78]
    }

    private static func joined(_ parts: [UInt8]...) -> [UInt8] {
        self.head + parts.joined()
    }

    private static func repeated(_ bytes: [UInt8], _ count: Int) -> [UInt8] {
        Array(repeatElement(bytes, count: count).joined())
    }

    @Test func `a path selects parts of composite values, tables and arrays`() throws {
        let heap = try RemoteReply(parsing: Self.recorded("composite"))
        let keys = ["committed", "init", "max", "used"]
        #expect(heap.attribute(at: "used") == .integer(0x60_2B10))
        #expect(heap.attribute(at: nil) == .composite(keys: keys))
        #expect(heap.attribute(at: "us!/ed") == .missing(part: "us/ed", keys: keys))
        let collection = try RemoteReply(parsing: Self.recorded("table"))
        #expect(collection.attribute(at: "memoryUsageAfterGc/Eden Space") == .composite(keys: keys))
        let pools = try RemoteReply(parsing: Self.recorded("array"))
        #expect(pools.attribute(at: nil) == .list(count: 2) && pools.attribute(at: "1") == .text("Survivor Space"))
        #expect(pools.attribute(at: "-1") == .missing(part: "-1", keys: []))
    }

    @Test func `stubs and exceptions are read`() throws {
        let server = try #require(try RemoteReply(parsing: Self.recorded("server-stub")).reference)
        #expect(server.port == 42_999 && !server.usesTLS)
        let failure = try RemoteReply(parsing: Self.recorded("exception"))
        #expect(failure.exception?.description == "javax.management.InstanceNotFoundException: a:b=c")
        #expect(failure.reference == nil)
    }

    @Test func `strings are modified UTF-8, and other classes are only named`() throws {
        let text = Self.joined([0x74, 0, 10, 0xC3, 0xA9, 0xC0, 0x80, 0xED, 0xA0, 0xBD, 0xED, 0xB8, 0x80])
        #expect(try RemoteReply(parsing: text).attribute(at: nil) == .text("é\0\u{1F600}"))
        let other = Self.joined([0x73], Self.description("a.Gadget"), [0x70])
        #expect(try RemoteReply(parsing: other).attribute(at: nil) == .unsupported(className: "a.Gadget"))
    }

    @Test(arguments: ["server-stub", "long", "composite", "array"])
    func `every prefix of a reply is incomplete`(name: String) throws {
        let bytes = try Self.recorded(name)
        for length in bytes.indices {
            #expect(throws: WireError.incomplete) { try RemoteReply(parsing: Array(bytes[..<length])) }
        }
    }

    @Test func `hostile replies end at a limit`() throws {
        let array: [UInt8] = [0x75] + Self.description("[L") + [0x70]
        let one: [UInt8] = [0, 0, 0, 1]
        let inner: [UInt8] = [0x75] + Self.firstHandle + one
        let cases: [([UInt8], WireError)] = [
            (Self.joined(array, [0x7F, 0xFF, 0xFF, 0xFF]), .tooLarge("256 KiB")),
            (Self.joined(array, [0xFF, 0xFF, 0xFF, 0xFF]), .malformed("a negative length")),
            (Self.joined([0x7C, 0x7F], Self.repeated([0xFF], 7)), .tooLarge("256 KiB")),
            (Self.joined(array, one, Self.repeated(inner, 100)), .tooLarge("48 levels of nesting")),
            (Self.joined([0x73], Self.repeated(Self.description("a"), 20), [0x70]), .tooLarge("16 superclasses")),
            (Self.joined([0x73], Self.description("a"), Self.firstHandle), .malformed("a value in place of a class")),
            (Self.joined(Self.firstHandle), .malformed("a reference to nothing")),
            (Self.joined([0x72], Self.repeated([0], 11), [1, 1]), .tooLarge("256 fields in a class")),
            (Self.joined([0x7B]), .aborted),
        ]
        for (bytes, error) in cases {
            #expect(throws: error) { try RemoteReply(parsing: bytes) }
        }
        let cycle = try RemoteReply(parsing: Self.joined(array, one, [0x71, 0, 0x7E, 0, 1]))
        #expect(cycle.attribute(at: String(repeating: "0/", count: 100)) == .missing(part: "0", keys: []))
    }

    @Test func `mutated replies are read or refused, and never crash`() throws {
        var generator = SeededGenerator(seed: 1_099)
        var (read, refused) = (0, 0)
        for name in try FileManager.default.contentsOfDirectory(atPath: Self.seeds.path()).sorted() {
            let original = try Self.recorded(name)
            JMXIntake.take(original)
            for _ in 0..<150 {
                var bytes = original
                for _ in 0...generator.pick(below: 3) {
                    let place = generator.pick(below: bytes.count)
                    switch generator.pick(below: 4) {
                    case 0: bytes[place] = UInt8(0x70 + generator.pick(below: 15))
                    case 1: bytes[place] = UInt8(generator.pick(below: 256))
                    case 2: bytes.remove(at: place)
                    default: bytes.insert(contentsOf: original[generator.pick(below: original.count)...], at: place)
                    }
                }
                if JMXIntake.take(bytes) { read += 1 } else { refused += 1 }
            }
        }
        #expect(read > 50 && refused > 50, "\(read) read, \(refused) refused")
    }
}
