// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import SelfhealDaemon
import Testing

@Suite struct LimitTests {
    @Test func `the governor sheds caches, slows probes in two steps, and recovers below 90 percent`() {
        var governor = MemoryGovernor()
        let story: [(second: Int64, used: Int, response: MemoryGovernor.Response?)] = [
            (0, 100, nil), (1, 101, .shedCaches(isFirst: true)), (2, 101, nil), (3, 101, .slowProbes(2)),
            (32, 101, nil),
            (33, 101, .slowProbes(4)), (63, 101, .shedCaches(isFirst: false)), (100, 95, nil), (110, 95, nil),
            (111, 90, nil), (112, 91, nil), (113, 90, nil), (115, 90, .recover(wasSlowed: true)), (120, 50, nil),
            (121, 150, .shedCaches(isFirst: true)), (122, 50, nil), (124, 50, .recover(wasSlowed: false)),
        ]
        for (second, used, expected) in story {
            let response = governor.handle(used: used, limit: 100, at: Instant(milliseconds: second * 1_000))
            #expect(response == expected, "at second \(second)")
        }
        #expect(governor.slowdown == 1)
    }

    @Test(arguments: ["a", "ü", "👩‍👩‍👧", "\u{1}", "\""])
    func `a long entry is cut to the limit and stays valid`(unit: String) throws {
        let long = String(repeating: unit, count: 2_000)
        let fields = [JSONMember("node", "web1"), JSONMember("detail", .string(long))]
        let entry = LogEntry(at: Instant(milliseconds: 1), level: .info, event: "e", message: long, about: fields)
        let line = entry.truncated(to: 512).json
        #expect((400...512).contains(line.utf8.count))
        let parsed = try JSON(parsing: line)
        #expect(parsed["truncated"]?.boolValue == true && parsed["node"]?.stringValue == "web1")
        #expect(!line.unicodeScalars.contains("\u{FFFD}"))
        #expect(entry.truncated(to: entry.json.utf8.count) == entry)
    }

    @Test func `shedding keeps the newest entries in order`() async throws {
        var limits = LogBuffer.Limits()
        limits.newest = 20
        let log = LogBuffer(limits: limits) { _ in }
        for number in 0..<25 {
            log.add(LogEntry(at: Instant(milliseconds: 0), level: .info, event: "e", message: "\(number)"))
        }
        _ = log.entries(last: 0, following: false)
        log.shed()
        var messages: [String] = []
        for await entry in try #require(log.entries(last: 20, following: false)) {
            messages.append(entry.message)
        }
        #expect(messages == ["23", "24"])
    }
}
