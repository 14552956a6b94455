// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The probes that slow monitors send out of turn after a change to their nodes, by their numbers in the schedule.
///
/// A repair can take some time to show, so there are several probes, with pauses that double.
struct FollowUpProbes: Hashable, Sendable {
    private struct Series: Hashable, Sendable {
        /// The time of the next probe, or `nil` while one is in flight.
        var next: Instant?
        var pause = FollowUpProbes.firstPause
        /// The series ends when its pause has reached this.
        let limit: Milliseconds
    }

    private struct Turn: Hashable, Sendable {
        let number: Int
        let at: Instant
    }

    /// With a shorter pause, a probe could get the shared result of the one before it.
    static let firstPause = NodeMonitor.sharingLimit
    /// The last probe of a series comes about five minutes after the change.
    private static let pauseLimit = Milliseconds.minutes(3)

    private var series: [Int: Series] = [:]
    /// The planned probes, latest first; a turn is void if its series has since been given another time.
    private var turns: [Turn] = []

    var wakeAt: Instant? { self.turns.last?.at }

    /// Starts a series, or starts it again without delaying its next probe.
    mutating func begin(_ number: Int, interval: Milliseconds, at moment: Instant) {
        let (old, first) = (self.series[number], moment + Self.firstPause)
        self.series[number] = Series(next: old?.next, limit: min(interval, Self.pauseLimit))
        if old == nil || old?.next.map({ first < $0 }) == true {
            self.plan(number, at: first)
        }
    }

    /// Returns a probe that is due, which then counts as in flight; one that is `busy` with its turn is put off.
    mutating func takeDue(at moment: Instant, busy: [Bool]) -> Int? {
        while let turn = self.turns.last, turn.at <= moment {
            self.turns.removeLast()
            guard self.series[turn.number]?.next == turn.at else { continue }
            guard busy[turn.number] else {
                self.series[turn.number]?.next = nil
                return turn.number
            }
            self.plan(turn.number, at: moment + Self.firstPause)
        }
        return nil
    }

    func isInFlight(_ number: Int) -> Bool {
        self.series[number].map { $0.next == nil } ?? false
    }

    /// Plans the next probe of a series; the pause stays short while a decision waits for the result.
    mutating func answered(_ number: Int, isAwaited: Bool, at moment: Instant) {
        guard let series = self.series[number], series.next == nil else {
            return
        }
        guard series.pause < series.limit else {
            self.series[number] = nil
            return
        }
        self.series[number]?.pause = isAwaited ? series.pause : series.pause * 2
        self.plan(number, at: moment + series.pause)
    }

    private mutating func plan(_ number: Int, at moment: Instant) {
        self.series[number]?.next = moment
        let index = self.turns.firstIndex { $0.at <= moment } ?? self.turns.endIndex
        self.turns.insert(Turn(number: number, at: moment), at: index)
    }
}
