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
    func checkLife(_ connection: Connection, now: BootTime) -> Bool {
        if self.hasNews(connection, now: now) {
            return false
        }
        guard let deadline = self.lifeDeadline, deadline <= now else { return false }
        guard self.askedAt != nil else {
            self.askedAt = now
            connection.askForLife()
            return false
        }
        // If we were suspended, the reply may be waiting in the socket.
        connection.exchange()
        return !self.hasNews(connection, now: now)
    }

    private func hasNews(_ connection: Connection, now: BootTime) -> Bool {
        let packets = connection.packetsTaken
        guard packets != self.packetsHeard || self.heardAt == nil else { return false }
        self.packetsHeard = packets
        self.heardAt = now
        self.askedAt = nil
        return true
    }

    /// The time to send a keep-alive, or to stop waiting for its reply.
    var lifeDeadline: BootTime? {
        let third = self.driver.configuration.deadPeerAfter / 3
        return self.askedAt.map { $0 + third * 2 } ?? self.heardAt.map { $0 + third }
    }
}
