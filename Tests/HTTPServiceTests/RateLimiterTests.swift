// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Testing

@Suite struct RateLimiterTests {
    private let start = ContinuousClock.now

    @Test func `a client gets its burst, then the sustained rate, and refusals cost it nothing`() {
        var limiter = RateLimiter<Int>(capacity: 10)
        let delays = [0, 0, 0, 0, 1, 2, 2, 100, 100, 100, 100].map {
            limiter.delay(for: 1, perMinute: 30, burst: 3, at: self.start + .seconds($0))
        }
        #expect(delays == [nil, nil, nil, .seconds(2), .seconds(1), nil, .seconds(2), nil, nil, nil, .seconds(2)])
        let other = limiter.delay(for: 2, perMinute: 30, burst: 3, at: self.start + .seconds(100))
        #expect(other == nil)
    }

    @Test func `clients beyond the capacity share one bucket until others are full again`() {
        var limiter = RateLimiter<Int>(capacity: 100)
        let admitted = (0..<10_000).count { limiter.delay(for: $0, perMinute: 60, burst: 2, at: self.start) == nil }
        #expect(admitted == 102 && limiter.count == 101)
        let later = limiter.delay(for: -1, perMinute: 60, burst: 2, at: self.start + .seconds(5))
        #expect(later == nil && limiter.count == 1)
    }
}
