// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

@Suite struct ProblemLogTests {
    @Test func `nodes that fail together share an entry, which lasts until the last is seen to recover`() throws {
        var watching = MonitorFixture([], nodes: 5)
        watching.answer(["serving": .bool(false), "answered": .bool(false)], from: "n1", "n2")
        watching.wait(.minutes(5))
        watching.answer(["serving": .bool(true)], from: "n1")
        watching.wait(.minutes(5))
        let repaired = watching.now
        watching.answer(["serving": .bool(true)], from: "n2")
        watching.wait(.minutes(1))
        var log = ProblemLog(since: Instant(milliseconds: -1))
        for problem in watching.closed {
            log.add(problem)
        }
        let entry = try #require(log.problems.first)
        #expect(watching.closed.count == 2 && log.problems.count == 1 && entry.nodes.map(\.text) == ["n1", "n2"])
        #expect(entry.since.milliseconds < 60_000 && entry.recoveredAt.map { $0 >= repaired } == true)
        log.keep(0)
        #expect(log.problems.isEmpty && log.completeSince > entry.since)
    }
}
