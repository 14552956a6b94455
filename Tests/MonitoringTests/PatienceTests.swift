// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import Monitoring

@Suite struct PatienceTests {
    private static func time(
        _ patience: AdaptiveTimeout,
        _ node: NodeName = "a",
        by monitor: String = ""
    ) -> Milliseconds {
        patience.time(for: node, by: monitor, least: .seconds(1), most: .seconds(8))
    }

    @Test func `a fast node gets the configured timeout`() {
        var patience = AdaptiveTimeout()
        #expect(Self.time(patience) == .seconds(1))
        for _ in 0..<100 { patience.heard("a", by: "", after: Milliseconds(3)) }
        #expect(Self.time(patience) == .seconds(1))
    }

    @Test func `the timeout of a slowing node grows up to a limit`() {
        var patience = AdaptiveTimeout()
        // Latency grows by a third each time, and the timeout never falls below the next latency.
        var answer: Int64 = 100
        while answer < 8_000 {
            #expect(Self.time(patience).count >= answer, "\(answer)")
            patience.heard("a", by: "", after: Milliseconds(answer))
            answer = answer * 4 / 3
        }
        for _ in 0..<10 { patience.heard("a", by: "", after: .seconds(60)) }
        #expect(Self.time(patience) == .seconds(8))
        // Timeouts are independent for each node and each monitor.
        #expect(Self.time(patience, "b") == .seconds(1) && Self.time(patience, by: "page") == .seconds(1))
        for _ in 0..<60 { patience.heard("a", by: "", after: Milliseconds(3)) }
        #expect(Self.time(patience) == .seconds(1))
    }

    @Test func `the timeout doubles after each timeout until the node responds`() {
        var patience = AdaptiveTimeout()
        var times: [Int64] = []
        for _ in 0..<100 {
            patience.missed("a", by: "")
            times.append(Self.time(patience).count)
        }
        #expect(times.prefix(4) == [2_000, 4_000, 8_000, 8_000] && times.last == 8_000)
        patience.heard("a", by: "", after: Milliseconds(100))
        #expect(Self.time(patience) == .seconds(1))
        patience.missed("a", by: "")
        patience.keep(["b"])
        #expect(Self.time(patience) == .seconds(1))
    }
}
