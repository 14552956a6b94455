// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Spaces the messages of one channel, and delays all of them while the receiver limits our rate.
///
/// Times are durations since the start of the ``NotificationService``.
final class DeliveryPacer: Sendable {
    private let nextSend = Mutex(Duration.zero)

    /// Takes the turn to send and returns `nil`, or returns the time to wait before asking again.
    func takeTurn(at now: Duration, interval: Duration) -> Duration? {
        self.nextSend.withLock { next in
            guard next <= now else { return next - now }
            next = now + interval
            return nil
        }
    }

    func hold(until moment: Duration) {
        self.nextSend.withLock { $0 = max($0, moment) }
    }
}
