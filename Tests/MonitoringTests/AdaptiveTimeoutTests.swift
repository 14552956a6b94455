// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import Monitoring

@Suite struct AdaptiveTimeoutTests {
    private static func time(
        _ timeLimit: AdaptiveTimeout,
        _ node: NodeName = "a",
        by monitor: String = ""
    ) -> Milliseconds {
        timeLimit.time(for: node, by: monitor, least: .seconds(1), most: .seconds(8))
    }

    @Test func `a fast node gets the configured timeout`() {
        var timeLimit = AdaptiveTimeout()
        #expect(Self.time(timeLimit) == .seconds(1))
        for _ in 0..<100 { timeLimit.heard("a", by: "", after: Milliseconds(3)) }
        #expect(Self.time(timeLimit) == .seconds(1))
    }

    @Test func `the timeout of a slowing node grows up to a limit`() {
        var timeLimit = AdaptiveTimeout()
        // Latency grows by a third each time, and the timeout never falls below the next latency.
        var answer: Int64 = 100
        while answer < 8_000 {
            #expect(Self.time(timeLimit).count >= answer, "\(answer)")
            timeLimit.heard("a", by: "", after: Milliseconds(answer))
            answer = answer * 4 / 3
        }
        for _ in 0..<10 { timeLimit.heard("a", by: "", after: .seconds(60)) }
        #expect(Self.time(timeLimit) == .seconds(8))
        // Timeouts are independent for each node and each monitor.
        #expect(Self.time(timeLimit, "b") == .seconds(1) && Self.time(timeLimit, by: "page") == .seconds(1))
        for _ in 0..<60 { timeLimit.heard("a", by: "", after: Milliseconds(3)) }
        #expect(Self.time(timeLimit) == .seconds(1))
    }

    @Test func `the timeout doubles after each timeout until the node responds`() {
        var timeLimit = AdaptiveTimeout()
        var times: [Int64] = []
        for _ in 0..<100 {
            timeLimit.missed("a", by: "")
            times.append(Self.time(timeLimit).count)
        }
        #expect(times.prefix(4) == [2_000, 4_000, 8_000, 8_000] && times.last == 8_000)
        timeLimit.heard("a", by: "", after: Milliseconds(100))
        #expect(Self.time(timeLimit) == .seconds(1))
        timeLimit.missed("a", by: "")
        timeLimit.keep(["b"])
        #expect(Self.time(timeLimit) == .seconds(1))
    }
}
