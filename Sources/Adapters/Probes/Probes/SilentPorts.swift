// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Remembers the ports whose last connection attempt got no answer, until one gets an answer.
final class SilentPorts: Sendable {
    struct Port: Hashable, Sendable {
        let address: String
        let number: UInt16
    }

    struct Entry: Sendable {
        /// The time at which a long attempt last ended without an answer.
        var confirmedAt: ContinuousClock.Instant
        /// Whether an attempt is running in the background.
        var isWatched = false
    }

    /// An attempt that ends sooner has cost little, and may have been too short for a distant host.
    private static let evidence = Duration.milliseconds(900)
    /// Further ports are not remembered, and cost their timeout each time.
    private static let limit = 10_000

    private let entries = Mutex<[Port: Entry]>([:])

    subscript(port: Port) -> Entry? {
        self.entries.withLock { $0[port] }
    }

    func record(_ outcome: SocketReply.Outcome, after duration: Duration, at port: Port) {
        self.entries.withLock { entries in
            if outcome == .completed || outcome == .refused {
                entries[port] = nil
            } else if outcome.isSilence, duration >= Self.evidence, entries.count < Self.limit || entries[port] != nil {
                entries[port, default: Entry(confirmedAt: .now)].confirmedAt = .now
            }
        }
    }

    /// Returns whether the port is silent and its flag has changed.
    @discardableResult
    func setWatched(_ isWatched: Bool, _ port: Port) -> Bool {
        self.entries.withLock { entries in
            defer { entries[port]?.isWatched = isWatched }
            return entries[port]?.isWatched == !isWatched
        }
    }
}

extension SocketReply.Outcome {
    /// Whether a connection attempt that ended in this way got no answer from the host.
    var isSilence: Bool {
        switch self {
        case .timedOut(.connect), .unreachable: true
        default: false
        }
    }
}
