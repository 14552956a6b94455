// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Synchronization

/// The health of the process, apart from that of its monitors.
final class DaemonHealth: Sendable {
    struct Reading: Sendable {
        /// The reason that new connections are not accepted, or `nil`.
        var listenerProblem: String?
        /// The reason that the daemon is about to exit, or `nil`.
        var failure: String?
        /// The time since which a write to the store hangs, or `nil`.
        var stalledSince: Instant?
    }

    private let reading = Mutex(Reading())

    var now: Reading {
        self.reading.withLock { $0 }
    }

    func update(_ body: (inout Reading) -> Void) {
        self.reading.withLock { body(&$0) }
    }
}
