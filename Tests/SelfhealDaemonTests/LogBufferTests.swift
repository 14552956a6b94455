// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Dispatch
import RunVocabulary
import SelfhealDaemon
import Synchronization
import TestSupport
import Testing

@Suite struct LogBufferTests {
    private final class Written: Sendable {
        private let lines = Mutex<[String]>([])

        var all: [String] { self.lines.withLock { $0 } }

        func add(_ entries: [LogEntry]) {
            self.lines.withLock { $0 += entries.map(\.message) }
        }
    }

    private static func entry(_ number: Int) -> LogEntry {
        let subject = [JSONMember("node", .string("zk\(number)"))]
        return LogEntry(
            at: Instant(milliseconds: Int64(number)),
            level: .info,
            event: "health",
            message: "\(number)",
            about: subject
        )
    }

    @Test func `entries are written in their order, each once`() {
        let written = Written()
        let book = LogBuffer { written.add($0) }
        for number in 1...1_000 {
            book.add(Self.entry(number))
        }
        book.flush(within: .seconds(60))
        #expect(written.all == (1...1_000).map { "\($0)" })
    }

    @Test func `entries formatted later keep their position`() async throws {
        let written = Written()
        let book = LogBuffer { written.add($0) }
        for number in stride(from: 1, to: 100, by: 2) {
            book.add { [Self.entry(number), Self.entry(number + 1)] }
            if number % 10 == 9 {
                book.add(Self.entry(0))
            }
        }
        let shown = try #require(book.entries(last: 3, following: false))
        #expect(await shown.reduce(into: []) { $0.append($1.message) } == ["99", "100", "0"])
        book.flush(within: .seconds(60))
        #expect(written.all.filter { $0 != "0" } == (1...100).map { "\($0)" })
    }

    @Test func `logging does not block on a stalled reader, and dropped entries are counted`() async {
        let written = Written()
        let (stalled, gate) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        var limits = LogBuffer.Limits()
        limits.backlog = 10
        let book = LogBuffer(limits: limits) { entries in
            stalled.signal()
            gate.wait()
            written.add(entries)
        }
        book.add(Self.entry(0))
        await onOwnThread { stalled.wait() }
        for number in 1...100 {
            book.add(Self.entry(number))
        }
        for _ in 0..<10 {
            gate.signal()
        }
        await onOwnThread { book.flush(within: .seconds(60)) }
        let note = "90 lines dropped here, because the log's reader is too slow"
        #expect(written.all == (0...10).map { "\($0)" } + [note])
    }

    @Test func `recent entries can be queried, and new ones are streamed to followers`() async throws {
        var limits = LogBuffer.Limits()
        limits.newest = 3
        let book = LogBuffer(limits: limits) { _ in }
        for number in 1...5 {
            book.add(Self.entry(number))
        }
        let past = try #require(book.entries(last: 10, following: false))
        #expect(await past.reduce(into: []) { $0.append($1.message) } == ["3", "4", "5"])
        let stream = try #require(book.entries(last: 1, following: true))
        book.add(Self.entry(6))
        var iterator = stream.makeAsyncIterator()
        #expect(await iterator.next()?.message == "5")
        #expect(await iterator.next()?.message == "6")
    }

    @Test func `followers are limited, and a slot is freed when one leaves`() async throws {
        var limits = LogBuffer.Limits()
        limits.followers = 1
        let book = LogBuffer(limits: limits) { _ in }
        var first = book.entries(last: 0, following: true)
        #expect(first != nil)
        #expect(book.entries(last: 0, following: true) == nil)
        first = nil
        #expect(book.entries(last: 0, following: true) != nil)
    }

    @Test func `an entry round-trips through JSON`() {
        let entry = Self.entry(7)
        #expect(LogEntry(json: entry.json) == entry)
        #expect(LogEntry(json: #"{"at":1,"level":"loud","event":"x","message":"y"}"#) == nil)
        #expect(LogEntry(json: "zk1 is down") == nil)
    }
}
