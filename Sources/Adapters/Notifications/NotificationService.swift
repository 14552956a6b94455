// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The result of delivering one notice on one channel.
package struct DeliveryReport: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        /// The receiver accepted the notice.
        ///
        /// It may not have been read.
        case delivered
        case failed(String)
        /// There is no channel of this name.
        case unknownChannel
    }

    package var channel: String
    package var outcome: Outcome
    package var attempts: Int
    package var duration: Duration
    /// A remark from a receiver that accepted the notice, such as an unknown recipient.
    package var remark: String?
    /// Whether the notice may have arrived although the delivery counts as failed.
    package var mayHaveArrived: Bool

    package init(
        channel: String,
        outcome: Outcome,
        attempts: Int,
        duration: Duration,
        remark: String? = nil,
        mayHaveArrived: Bool = false
    ) {
        self.channel = channel
        self.outcome = outcome
        self.attempts = attempts
        self.duration = duration
        self.remark = remark
        self.mayHaveArrived = mayHaveArrived
    }

    package var isDelivered: Bool { self.outcome == .delivered }
}

/// Delivers notices to all channels concurrently, with retries bounded by a policy.
///
/// Delivery is at least once. An attempt whose response was lost is repeated with the same id, so that mail clients
/// (`Message-ID`) and webhooks (`Idempotency-Key`) can deduplicate it. The service persists nothing, so the caller must
/// journal anything that has to survive a crash.
package struct NotificationService: Sendable {
    /// The retry policy for one channel.
    package struct Policy: Hashable, Sendable {
        package var attempts: Int
        /// The total time for all attempts and the pauses between them.
        package var budget: Duration
        /// Additional time for queueing and for the receiver's rate limit.
        package var maxWait: Duration
        /// The timeout of one attempt, limited by the remaining budget.
        package var attemptTimeout: Duration
        /// The first backoff delay, which doubles with each attempt up to `maxPause`.
        package var firstPause: Duration
        package var maxPause: Duration

        package init(
            attempts: Int = 3,
            budget: Duration = .seconds(30),
            maxWait: Duration = .seconds(120),
            attemptTimeout: Duration = .seconds(10),
            firstPause: Duration = .seconds(1),
            maxPause: Duration = .seconds(10)
        ) {
            precondition(attempts > 0 && budget > .zero && attemptTimeout > .zero)
            self.attempts = attempts
            self.budget = budget
            self.maxWait = maxWait
            self.attemptTimeout = attemptTimeout
            self.firstPause = firstPause
            self.maxPause = maxPause
        }
    }

    private let directory: ChannelDirectory
    private let policy: Policy
    private let clock: any Clock<Duration>
    /// The time since this service was created.
    private let uptime: @Sendable () -> Duration

    package init(directory: ChannelDirectory, policy: Policy = Policy(), clock: any Clock<Duration> = ContinuousClock())
    {
        self.directory = directory
        self.policy = policy
        self.clock = clock
        self.uptime = Self.stopwatch(clock)
    }

    private static func stopwatch<C: Clock<Duration>>(_ clock: C) -> @Sendable () -> Duration {
        let start = clock.now
        return { start.duration(to: clock.now) }
    }

    /// Delivers one notice and returns a report for each channel, in the given order and without duplicates.
    ///
    /// Cancellation aborts the deliveries in progress and reports them as failed.
    package func deliver(_ notice: Notice, to channels: [String]) async -> [DeliveryReport] {
        var names: [String] = []
        for name in channels where !names.contains(name) { names.append(name) }
        return await withTaskGroup(of: (Int, DeliveryReport).self) { group in
            for (index, name) in names.enumerated() {
                group.addTask { (index, await self.deliver(notice, to: name, clock: self.clock)) }
            }
            var reports: [(Int, DeliveryReport)] = []
            for await report in group { reports.append(report) }
            return reports.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func deliver<C: Clock<Duration>>(_ notice: Notice, to name: String, clock: C) async -> DeliveryReport {
        guard let entry = self.directory[name] else {
            return DeliveryReport(channel: name, outcome: .unknownChannel, attempts: 0, duration: .zero)
        }
        let started = clock.now
        let noTime = DeliveryReport.Outcome.failed(
            "the channel was busy for \(self.policy.maxWait); check why it is slow"
        )
        var report = DeliveryReport(channel: name, outcome: noTime, attempts: 0, duration: .zero)
        switch await entry.places.enter(timeLimit: self.policy.maxWait, clock: clock) {
        case .entered:
            await self.attempt(notice, by: entry, since: started, clock: clock, &report)
            entry.places.leave()
        case .rejected:
            report.outcome = .failed(
                "\(DeliveryLimiter.waitingLimit) notifications are already queued for this channel; check "
                    + "why it is slow"
            )
        case .timedOut:
            break
        case .cancelled:
            report.outcome = .failed("cancelled")
        }
        report.duration = started.duration(to: clock.now)
        return report
    }

    private func attempt<C: Clock<Duration>>(
        _ notice: Notice,
        by entry: ChannelDirectory.Entry,
        since started: C.Instant,
        clock: C,
        _ report: inout DeliveryReport
    ) async {
        let channel = entry.channel
        var notice = notice
        var remarks: [String] = []
        var isPartial = false
        var pause = self.policy.firstPause
        var waited = min(started.duration(to: clock.now), self.policy.maxWait)
        var failures = 0
        var last: ChannelFailure?
        /// The report if no later attempt succeeds; a mail that some recipients have counts as delivered.
        func giveUp(_ note: String? = nil) {
            let text = (remarks + [last?.message, note].compactMap { $0 }).joined(separator: "; ")
            (report.outcome, report.remark) = isPartial ? (.delivered, text) : (.failed(text), nil)
        }
        let tooLong = "the rate limit would delay the notification by more than \(self.policy.maxWait)"
        while true {
            while let wait = entry.pacer.takeTurn(at: self.uptime(), interval: channel.interval) {
                guard waited + wait <= self.policy.maxWait else { return giveUp(tooLong) }
                guard (try? await clock.sleep(for: wait)) != nil else {
                    return giveUp("cancelled while waiting to send")
                }
                waited += wait
            }
            let end = started.advanced(by: self.policy.budget + waited)
            let left = clock.now.duration(to: end)
            guard left > .zero else { return giveUp("another attempt would exceed \(self.policy.budget)") }
            report.attempts += 1
            do throws(ChannelFailure) {
                let receipt = try await channel.send(notice, state: nil, timeout: min(left, self.policy.attemptTimeout))
                if let remark = receipt.remark { remarks.append(remark) }
                report.remark = remarks.isEmpty ? nil : remarks.joined(separator: "; ")
                report.outcome = .delivered
                report.mayHaveArrived = false
                return
            } catch {
                last = error
                if let remark = error.remark { remarks.append(remark) }
                if !error.remainingRecipients.isEmpty {
                    (notice.recipients, isPartial) = (error.remainingRecipients, true)
                }
                report.mayHaveArrived = report.mayHaveArrived || error.mayHaveArrived
                failures += error.isRateLimit ? 0 : 1
                guard error.isRetriable, !error.isCancellation, failures < self.policy.attempts else { return giveUp() }
                let wait = max(pause, error.retryAfter ?? .zero)
                if error.isRateLimit {
                    guard waited + wait <= self.policy.maxWait else { return giveUp(tooLong) }
                    entry.pacer.hold(until: self.uptime() + wait)
                } else {
                    guard clock.now.advanced(by: wait) < end else {
                        return giveUp("another attempt would exceed \(self.policy.budget)")
                    }
                    guard (try? await clock.sleep(for: wait)) != nil else {
                        return giveUp("cancelled while waiting to try again")
                    }
                }
                pause = min(pause * 2, self.policy.maxPause)
            }
        }
    }
}
