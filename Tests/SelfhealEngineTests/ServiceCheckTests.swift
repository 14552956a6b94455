// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import Synchronization
import SystemIO
import Testing

@testable import LiveProbes
@testable import SelfhealEngine

@Suite struct ServiceCheckTests {
    /// A clock on which every sleep ends at once.
    private final class SkippingClock: WallClock {
        private let moment = Mutex(Instant(milliseconds: 0))
        var now: Instant { self.moment.withLock { $0 } }
        func sleep(until moment: Instant) async { self.moment.withLock { $0 = moment } }
    }

    /// Returns the result for one reading a second, of which the last repeats, and the number of readings.
    private func check(
        _ verb: ServiceVerb,
        _ states: String,
        isCancelled: Bool = false
    ) async -> (ServiceCheck.Result, Int) {
        let (clock, words) = (SkippingClock(), states.split(separator: " ").map(String.init))
        var count = 0
        func read() -> ServiceReading {
            let word = words[min(count, words.count - 1)]
            count += 1
            var reading =
                ServiceState(rawValue: word).map { ServiceReading($0, word) }
                ?? ServiceReading(isRunning: word == "lost" ? nil : word == "replaced", word)
            reading.restarts = word == "replaced" ? Int64(count) : 0
            return reading
        }
        let check = ServiceCheck(
            verb: verb,
            hasVerify: false,
            deadline: clock.now + .minutes(1),
            clock: clock,
            read: read,
            isCancelled: { isCancelled }
        )
        let result = await check.run().result
        return (result, count)
    }

    @Test func `a start needs a process that stays`() async {
        #expect(await self.check(.start, "running starting running") == (.seen, 5))
        #expect(await self.check(.start, "running running crashed") == (.failed("crashed"), 3))
        #expect(await self.check(.start, "absent") == (.failed("absent"), 16))
        #expect(await self.check(.restart, "replaced") == (.failed("keeps exiting"), 65))
        #expect(await self.check(.start, "running lost") == (.unverified, 2))
    }

    @Test func `a stop waits until the step's timeout or a cancel`() async {
        #expect(await self.check(.stop, "running lost stopping absent") == (.seen, 4))
        #expect(await self.check(.stop, "running") == (.failed("running"), 61))
        #expect(await self.check(.stop, "running", isCancelled: true) == (.failed("running"), 1))
        #expect(await self.check(.stop, "lost") == (.unverified, 1))
    }

    @Test func `a result never rests on an earlier reading`() async {
        #expect(await self.check(.stop, "running lost") == (.unverified, 63))
        #expect(
            await self.check(.start, String(repeating: "absent ", count: 15) + "lost gone") == (.failed("gone"), 17)
        )
    }
}
