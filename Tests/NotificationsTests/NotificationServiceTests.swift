// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization
import Testing

@testable import Notifications

@Suite(.timeLimit(.minutes(10))) struct NotificationServiceTests {
    static let passing = ChannelFailure(message: "busy", isRetriable: true)
    static let lasting = ChannelFailure(message: "no such channel there", isRetriable: false)

    static func service(_ channels: [String: any Channel], _ clock: ImmediateClock) -> NotificationService {
        NotificationService(directory: ChannelDirectory(channels), clock: clock)
    }

    @Test func `a transient failure is retried with backoff`() async {
        let clock = ImmediateClock()
        let channel = ListedChannel([.failure(Self.passing), .failure(Self.passing), .success("hm")])
        let reports = await Self.service(["a": channel], clock).deliver(.sample(), to: ["a"])
        #expect(
            reports == [
                DeliveryReport(channel: "a", outcome: .delivered, attempts: 3, duration: .seconds(3), remark: "hm")
            ]
        )
        #expect(clock.sleeps == [.seconds(1), .seconds(2)])
    }

    @Test func `a permanent failure is not retried`() async {
        let clock = ImmediateClock()
        let channel = ListedChannel([.failure(Self.lasting)])
        let reports = await Self.service(["a": channel], clock).deliver(.sample(), to: ["a"])
        #expect(reports.map(\.outcome) == [.failed("no such channel there")])
        #expect(reports.map(\.attempts) == [1])
        #expect(clock.sleeps == [])
    }

    @Test func `delivery stops after three attempts, and remembers a lost response`() async {
        let clock = ImmediateClock()
        let lost = ChannelFailure(message: "silence", isRetriable: true, mayHaveArrived: true)
        let channel = ListedChannel([.failure(lost), .failure(Self.passing), .failure(Self.passing), .success(nil)])
        let reports = await Self.service(["a": channel], clock).deliver(.sample(), to: ["a"])
        #expect(reports.map(\.outcome) == [.failed("busy")])
        #expect(reports.map(\.attempts) == [3])
        #expect(reports.map(\.mayHaveArrived) == [true])
    }

    static func limited(_ seconds: Int?) -> ListedChannel.Answer {
        .failure(
            ChannelFailure(
                message: "slow down",
                isRetriable: true,
                retryAfter: seconds.map { .seconds($0) },
                isRateLimit: true
            )
        )
    }

    @Test func `rate limits are waited out and use up no attempts`() async {
        let clock = ImmediateClock()
        let channel = ListedChannel([Self.limited(30), Self.limited(60), Self.limited(nil), Self.limited(26)])
        let reports = await Self.service(["a": channel], clock).deliver(.sample(), to: ["a"])
        #expect(reports.map(\.outcome) == [.delivered])
        #expect(clock.sleeps == [.seconds(30), .seconds(60), .seconds(4), .seconds(26)])
        #expect(channel.timeouts.last == .seconds(10))
    }

    @Test func `a rate limit beyond the longest wait fails at once and holds back no later notice`() async {
        let clock = ImmediateClock()
        let service = Self.service(["a": ListedChannel([Self.limited(5), Self.limited(116)])], clock)
        let failure = "slow down; the rate limit would delay the notification by more than 120.0 seconds"
        #expect(await service.deliver(.sample(), to: ["a"]).map(\.outcome) == [.failed(failure)])
        #expect(await service.deliver(.sample(), to: ["a"]).map(\.outcome) == [.delivered])
        #expect(clock.sleeps == [.seconds(5)])
    }

    @Test func `messages keep the interval of their channel`() async {
        let clock = ImmediateClock()
        let service = Self.service(["a": ListedChannel([], interval: .seconds(1))], clock)
        for _ in 0..<3 { _ = await service.deliver(.sample(), to: ["a"]) }
        #expect(clock.sleeps == [.seconds(1), .seconds(1)])
    }

    @Test func `an attempt gets no more time than the budget has left`() async {
        let clock = ImmediateClock()
        let channel = ListedChannel([.failure(Self.passing), .failure(Self.passing)]) {
            clock.advance(by: .seconds(12))
        }
        _ = await Self.service(["a": channel], clock).deliver(.sample(), to: ["a"])
        // The budget is 30 s, minus 12 and 1, then minus 12 and 2.
        #expect(channel.timeouts == [.seconds(10), .seconds(10), .seconds(3)])
    }

    @Test func `reports come in the order asked for, unknown and repeated names included`() async {
        let clock = ImmediateClock()
        let channels = ["a": ListedChannel([]), "b": ListedChannel([.failure(Self.lasting)])]
        let reports = await Self.service(channels, clock).deliver(.sample(), to: ["b", "nobody", "a", "b"])
        #expect(reports.map(\.channel) == ["b", "nobody", "a"])
        #expect(reports.map(\.outcome) == [.failed("no such channel there"), .unknownChannel, .delivered])
        #expect(reports.map(\.attempts) == [1, 0, 1])
        #expect(channels["b"]?.timeouts.count == 1)
    }

    @Test func `a slow channel delays no other`() async throws {
        let (events, says) = AsyncStream.makeStream(of: String.self)
        let (gate, opens) = AsyncStream.makeStream(of: Void.self)
        let slow = ListedChannel([]) { for await _ in gate { break } }
        let quick = ListedChannel([]) { says.yield("quick") }
        let service = Self.service(["slow": slow, "quick": quick], ImmediateClock())
        async let reports = service.deliver(.sample(), to: ["slow", "quick"])
        var seen = events.makeAsyncIterator()
        #expect(await seen.next() == "quick")
        opens.finish()
        let outcomes = await reports.map(\.outcome)
        #expect(outcomes == [.delivered, .delivered])
    }

    @Test func `a cancelled delivery ends while it waits to try again`() async {
        let (events, says) = AsyncStream.makeStream(of: String.self)
        let channel = ListedChannel([.failure(Self.passing)]) { says.yield("tried") }
        let policy = NotificationService.Policy(budget: .seconds(3600), firstPause: .seconds(1800))
        let service = NotificationService(directory: ChannelDirectory(["a": channel]), policy: policy)
        let task = Task { await service.deliver(.sample(), to: ["a"]) }
        var seen = events.makeAsyncIterator()
        _ = await seen.next()
        task.cancel()
        let reports = await task.value
        #expect(reports.map(\.attempts) == [1])
        #expect(!reports[0].isDelivered)
    }
}

@Suite(.timeLimit(.minutes(10))) struct DeliveryLimiterTests {
    /// Counts the current and the peak number of concurrent holders.
    private final class ConcurrencyCounter: Sendable {
        private let count = Mutex((now: 0, most: 0))

        var most: Int { self.count.withLock { $0.most } }

        func change(by difference: Int) {
            self.count.withLock { count in
                count.now += difference
                count.most = max(count.most, count.now)
            }
        }
    }

    @Test func `slots are granted in order`() async {
        let places = DeliveryLimiter()
        let clock = ContinuousClock()
        for _ in 0..<DeliveryLimiter.limit {
            #expect(await places.enter(timeLimit: .seconds(50), clock: clock) == .entered)
        }
        async let next = places.enter(timeLimit: .seconds(50), clock: clock)
        places.leave()
        #expect(await next == .entered)
    }

    @Test func `a wait for a slot times out, and the slot later goes to another task`() async {
        let places = DeliveryLimiter()
        let clock = ContinuousClock()
        for _ in 0..<DeliveryLimiter.limit { _ = await places.enter(timeLimit: .seconds(50), clock: clock) }
        #expect(await places.enter(timeLimit: .milliseconds(10), clock: clock) == .timedOut)
        places.leave()
        #expect(await places.enter(timeLimit: .seconds(50), clock: clock) == .entered)
        #expect(await places.enter(timeLimit: .milliseconds(10), clock: clock) == .timedOut)
    }

    @Test func `a cancelled task leaves the queue`() async {
        let places = DeliveryLimiter()
        let clock = ContinuousClock()
        for _ in 0..<DeliveryLimiter.limit { _ = await places.enter(timeLimit: .seconds(50), clock: clock) }
        let task = Task { await places.enter(timeLimit: .seconds(50), clock: clock) }
        task.cancel()
        #expect(await task.value == .cancelled)
        places.leave()
        #expect(await places.enter(timeLimit: .seconds(50), clock: clock) == .entered)
    }

    // No slot is lost or granted twice, whenever a task gives up. After many tasks with short timeouts, some of them
    // cancelled, all slots must be free.
    @Test func `the limit holds under contention`() async {
        let places = DeliveryLimiter()
        let inside = ConcurrencyCounter()
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<400 {
                group.addTask {
                    let task = Task {
                        let timeLimit = Duration.microseconds(number % 7 * 100)
                        guard await places.enter(timeLimit: timeLimit, clock: ContinuousClock()) == .entered else {
                            return
                        }
                        inside.change(by: 1)
                        await Task.yield()
                        inside.change(by: -1)
                        places.leave()
                    }
                    if number % 5 == 0 { task.cancel() }
                    await task.value
                }
            }
        }
        #expect(inside.most <= DeliveryLimiter.limit)
        for _ in 0..<DeliveryLimiter.limit {
            #expect(await places.enter(timeLimit: .milliseconds(1), clock: ContinuousClock()) == .entered)
        }
        #expect(await places.enter(timeLimit: .milliseconds(1), clock: ContinuousClock()) == .timedOut)
    }

    @Test func `a full queue rejects new tasks`() async {
        let places = DeliveryLimiter()
        let clock = ContinuousClock()
        for _ in 0..<DeliveryLimiter.limit { _ = await places.enter(timeLimit: .seconds(50), clock: clock) }
        let outcomes = await withTaskGroup(of: DeliveryLimiter.Entrance.self) { group in
            for _ in 0..<DeliveryLimiter.waitingLimit + 20 {
                group.addTask { await places.enter(timeLimit: .seconds(1), clock: clock) }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        #expect(outcomes.contains(.rejected))
        #expect(outcomes.allSatisfy { $0 == .rejected || $0 == .timedOut })
    }
}
