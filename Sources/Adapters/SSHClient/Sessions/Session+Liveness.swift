// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Detects a dead peer whose machine still acknowledges packets, such as a frozen sshd or a responding firewall.
extension Session {
    /// Sends a keep-alive to a silent server, and gives up if it does not reply.
    ///
    /// The timeout runs from the keep-alive, because silence alone proves nothing, especially if our own machine was
    /// suspended.
    ///
    /// - Returns: Whether the server is considered dead.
    func checkLiveness(_ connection: Connection, now: BootTime) -> Bool {
        if self.hasNewPackets(connection, now: now) {
            return false
        }
        guard let deadline = self.keepAliveDeadline, deadline <= now else { return false }
        guard self.requestedAt != nil else {
            self.requestedAt = now
            connection.sendKeepAlive()
            return false
        }
        // If we were suspended, the reply may be waiting in the socket.
        connection.exchange()
        return !self.hasNewPackets(connection, now: now)
    }

    private func hasNewPackets(_ connection: Connection, now: BootTime) -> Bool {
        let packets = connection.packetsReceived
        guard packets != self.lastPacketCount || self.lastPacketAt == nil else { return false }
        self.lastPacketCount = packets
        self.lastPacketAt = now
        self.requestedAt = nil
        return true
    }

    /// The time to send a keep-alive, or to stop waiting for its reply.
    var keepAliveDeadline: BootTime? {
        let third = self.driver.configuration.deadPeerAfter / 3
        return self.requestedAt.map { $0 + third * 2 } ?? self.lastPacketAt.map { $0 + third }
    }
}
