// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import SelfhealDaemon

@Suite struct ListingPaceTests {
    private let start = Instant(milliseconds: 0)

    @Test func `a short list shows each change at once`() {
        var pace = ListingPace(at: self.start)
        let end = self.start + .seconds(1)
        pace.record(problems: 100, from: self.start, to: end)
        #expect(pace.isDue(hasUpdate: true, isTick: false, at: end))
        #expect(!pace.isDue(hasUpdate: false, isTick: true, at: end))
    }

    @Test func `slow listings leave most of the time to a backlog of events`() {
        var pace = ListingPace(at: self.start)
        var (now, listings) = (self.start, 0)
        while now < self.start + .seconds(100) {
            now = now + Milliseconds(10)
            if pace.isDue(hasUpdate: true, isTick: true, at: now) {
                pace.record(problems: 1_000, from: now, to: now + .seconds(1))
                now = now + .seconds(1)
                listings += 1
            }
        }
        #expect(listings == 10)
    }

    @Test func `a suspended process soon lists its problems again`() {
        var pace = ListingPace(at: self.start)
        let end = self.start + .minutes(60)
        pace.record(problems: 1_000, from: self.start, to: end)
        #expect(pace.isDue(hasUpdate: false, isTick: true, at: end + .seconds(11)))
    }
}
