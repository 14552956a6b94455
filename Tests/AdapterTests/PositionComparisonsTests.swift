// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import Testing

@testable import LiveProbes

@Suite struct PositionComparisonsTests {
    private let start = ContinuousClock.now
    private let whole = PartitionReading(clusterID: "c", topics: [:])

    @Test func `a run waits for one comparison after an outage, and for none during it`() {
        var comparisons = PositionComparisons()
        var waits: [Bool] = []
        for isCalm in [true, false, true, true] {
            comparisons.take(isCalm: isCalm, at: self.start)
            waits.append(comparisons.begin(isMonitor: false, at: self.start) {} != nil)
            if waits.last == true { _ = comparisons.end(self.whole, loss: nil, at: self.start) }
        }
        #expect(waits == [false, false, true, false])
    }

    @Test func `a loss is reported once, and belongs to its outage until the next one begins`() {
        var comparisons = PositionComparisons()
        comparisons.take(isCalm: false, at: self.start)
        let reports = ["lost", "lost", nil].map { comparisons.end(self.whole, loss: $0, at: self.start) }
        #expect(reports == [true, false, false])
        for isCalm in [false, true] { comparisons.take(isCalm: isCalm, at: self.start + .seconds(600)) }
        #expect(comparisons.loss?.text == "lost")
        comparisons.take(isCalm: false, at: self.start + .seconds(601))
        #expect(comparisons.loss == nil)
    }
}
