// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Lets a silent port cost its timeout once, and not in every reading of a cluster.
///
/// Each reading still tries the port, but briefly. The result of a failed attempt is a timeout, and so stays unknown.
extension SocketProber {
    /// One reading of a cluster, which may connect to the same port many times.
    final class Reading: Sendable {
        /// The prober that owns the thread.
        let owner: SocketProber
        /// The silent ports that this reading has tried.
        let tried = Mutex<[SilentPorts.Port: SocketReply.Outcome]>([:])

        init(owner: SocketProber) {
            self.owner = owner
        }
    }

    private static let briefAttempt = Duration.milliseconds(250)
    /// Long enough for a distant host, and for one lost packet.
    private static let longAttempt = Duration.seconds(2)
    /// A port whose silence was last confirmed longer ago gets a long attempt.
    private static let confirmationLifetime = Duration.seconds(60)

    /// Returns a prober for one reading, which does not wait again for the ports that are known to be silent.
    package func forOneReading() -> SocketProber {
        self.reading == nil ? SocketProber(for: Reading(owner: self)) : self
    }

    /// Returns the failure of a port that is still silent, or `nil` if the caller should connect as usual.
    ///
    /// The prober asks this itself. A client with sockets of its own asks before it connects, and reports its attempt
    /// with ``record(_:after:at:port:)``.
    package func silence(
        at address: String,
        port number: UInt16,
        within timeout: Duration
    ) async -> SocketReply.Outcome? {
        let port = SilentPorts.Port(address: address, number: number)
        guard let reading = self.reading, let entry = self.silentPorts[port] else {
            return nil
        }
        if let outcome = reading.tried.withLock({ $0[port] }) {
            return outcome
        }
        let isRecent = ContinuousClock.now - entry.confirmedAt < Self.confirmationLifetime
        let outcome = await reading.owner.attempt(port, min(timeout, isRecent ? Self.briefAttempt : Self.longAttempt))
        guard outcome.isSilence else {
            return nil
        }
        reading.tried.withLock { $0[port] = outcome }
        // A distant host may need more time than the reading gave it.
        if self.silentPorts.setWatched(true, port) {
            Task { [owner = reading.owner] in
                _ = await owner.attempt(port, Self.longAttempt)
                owner.silentPorts.setWatched(false, port)
            }
        }
        return outcome
    }

    /// Finds out in the background whether a port is silent.
    package func watch(address: String, port number: UInt16) {
        let port = SilentPorts.Port(address: address, number: number)
        Task { [owner = self.reading?.owner ?? self] in _ = await owner.attempt(port, Self.longAttempt) }
    }

    /// Records how an attempt to connect has ended.
    package func record(_ outcome: SocketReply.Outcome, after duration: Duration, at address: String, port: UInt16) {
        self.silentPorts.record(outcome, after: duration, at: SilentPorts.Port(address: address, number: port))
    }

    private func attempt(_ port: SilentPorts.Port, _ timeout: Duration) async -> SocketReply.Outcome {
        let request = SocketExchange(address: port.address, port: port.number, until: .connected, timeout: timeout)
        return await self.exchange(request).outcome
    }
}
