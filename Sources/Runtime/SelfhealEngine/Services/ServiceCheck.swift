// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LiveProbes
import RunPlan
import RunVocabulary
import SystemIO

/// Watches a service after a successful command, until it is in the state that the verb promises.
struct ServiceCheck {
    enum Result: Equatable {
        case seen
        case unverified
        /// The text follows the service's name.
        case failed(String)
    }

    /// The time for which a started process must keep running.
    static let settlingTime = Milliseconds.seconds(2)
    /// The time in which a process must appear if no manager says that it has failed.
    static let launchTime = Milliseconds.seconds(15)
    private static let interval = Milliseconds.seconds(1)

    let verb: ServiceVerb
    /// Whether the step's own check follows, which decides what no manager knows.
    let hasVerify: Bool
    let deadline: Instant
    let clock: any WallClock
    let read: () async -> ServiceReading
    let isCancelled: () -> Bool

    /// Returns the result, and the reading on which it rests.
    func run() async -> (result: Result, reading: ServiceReading) {
        let began = self.clock.now
        var process: (since: Instant, restarts: Int64?)?
        var awaitedUntil: Instant?
        while true {
            let reading = await self.read()
            let now = self.clock.now
            if reading.isRunning != true {
                process = nil
            } else if process == nil || process?.restarts != reading.restarts {
                process = (now, reading.restarts)
            }
            var (result, time) =
                self.verb == .stop
                ? self.judge(stopped: reading, since: began)
                : self.judge(started: reading, since: process?.since ?? began)
            if reading.isRunning != nil {
                time = result == .seen ? time : min(time, self.deadline)
                awaitedUntil = result == .seen ? nil : time
            } else if let awaitedUntil {
                // A lost reading does not end the wait for a service that was seen in another state, even at its end.
                time = awaitedUntil + Self.settlingTime
            }
            // A process that has just been started is watched in full, but not one that keeps being replaced.
            if result == .seen, now < time, now >= max(self.deadline, began) + Self.settlingTime * 2 {
                return (.failed("keeps exiting"), reading)
            }
            if now >= time {
                return (result, reading)
            }
            guard await self.clock.sleep(for: Self.interval), !self.isCancelled() else {
                return (result == .seen ? .unverified : result, reading)
            }
        }
    }

    /// Returns the result that a reading implies, and the time from which it is final.
    private func judge(stopped reading: ServiceReading, since began: Instant) -> (Result, Instant) {
        switch (reading.isRunning, reading.state) {
        case (nil, _): (.unverified, began)
        case (true?, _), (_, .starting?), (_, .stopping?), (_, .crashLoop?): (.failed(reading.summary), self.deadline)
        case (false?, _): (.seen, began)
        }
    }

    private func judge(started reading: ServiceReading, since began: Instant) -> (Result, Instant) {
        switch (reading.isRunning, reading.state) {
        case (true?, _): (.seen, began + Self.settlingTime)
        case (_, .stopped?) where reading.unit?.hasCompleted == true: (.seen, began)
        // The command has found what the reader cannot see, such as the container of another user.
        case (nil, _), (_, .missing?): (.unverified, began)
        case (_, .starting?), (_, .stopping?): (.failed(reading.summary), self.deadline)
        case (_, nil): self.hasVerify ? (.unverified, began) : (.failed(reading.summary), began + Self.launchTime)
        case (false?, _): (.failed(reading.summary), began)
        }
    }
}
