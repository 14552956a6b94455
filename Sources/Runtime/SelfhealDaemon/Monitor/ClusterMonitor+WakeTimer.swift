// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPorts
import RunVocabulary

extension ClusterMonitor {
    /// Posts one event to the inbox at a given time.
    ///
    /// A timer that is too early is left to fire, and its handler sets the alarm again. Replacing the timer for each
    /// probe would cost more than the probes.
    struct Alarm {
        private let inbox: AsyncStream<Input>.Continuation
        private let clock: any WallClock
        /// The time of the pending timer, if any.
        private var moment: Instant?
        private var timer: Task<Void, Never>?

        init(inbox: AsyncStream<Input>.Continuation, clock: any WallClock) {
            self.inbox = inbox
            self.clock = clock
        }

        mutating func set(_ moment: Instant?) {
            guard let moment, self.moment.map({ moment < $0 }) ?? true else {
                return
            }
            self.timer?.cancel()
            self.moment = moment
            self.timer = Task { [inbox = self.inbox, clock = self.clock] in
                await clock.sleep(until: moment)
                guard !Task.isCancelled else {
                    return
                }
                inbox.yield(.event(.clockReached(at: max(moment, clock.now))))
            }
        }

        /// Records that the timer fired, so that the same time can be set again.
        mutating func didFire() {
            self.moment = nil
        }

        mutating func silence() {
            self.timer?.cancel()
            self.timer = nil
        }
    }
}
