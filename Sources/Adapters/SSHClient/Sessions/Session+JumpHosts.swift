// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Connects through a jump host, and serves as one.
extension Session {
    /// Requests a tunnel from the jump host's pool, which replies with ``tunnelOpened(_:)`` or ``tunnelFailed(_:through:)``.
    func requestTunnel(through outer: SSHHost) {
        let tunnel = Tunnel(for: self, through: self.driver.pool(for: outer), driver: self.driver)
        self.tunnel = tunnel
        tunnel.pool.add(tunnel)
    }

    func tunnelOpened(_ socket: ClientSocket) {
        self.socket = socket
        self.startHandshake(over: socket)
        self.driver.settleLater(self)
    }

    func tunnelFailed(_ error: SSHError, through outer: SSHHost) {
        self.tunnel = nil
        self.end(
            Failure(
                "cannot reach \(self.host.label) through the jump host \(outer.label): \(error.message)",
                error.code
            )
        )
    }

    /// Starts a tunnel for another host.
    ///
    /// There must be capacity for it.
    func start(_ tunnel: Tunnel) {
        guard let connection = self.connection, connection.isAlive, let channel = connection.makeChannel() else {
            self.end(nil)
            tunnel.lost("the connection to \(self.host.label) was lost")
            return
        }
        tunnel.outer = self
        channel.tunnel = tunnel
        self.idleSince = nil
        self.channels.append(channel)
        self.driver.settleLater(self)
    }

    /// Advances a tunnel's channel.
    func advanceTunnel(_ channel: Channel, _ tunnel: Tunnel) {
        switch channel.state {
        case .opening:
            switch channel.open(to: tunnel.address, port: tunnel.port) {
            case .again:
                return
            case .failed:
                guard let connection = self.connection, connection.isAlive else { return }
                let reason = connection.lastError
                self.discard(channel)
                channel.tunnel = nil
                tunnel.fail(
                    SSHError(
                        .unreachable,
                        """
                        it cannot open a tunnel (\(reason)); check that it can reach the host, and check \
                        AllowTcpForwarding and PermitOpen in the jump host's sshd configuration
                        """
                    )
                )
            case .done:
                channel.state = .running
                tunnel.opened()
            }
        case .requesting, .running:
            tunnel.pump(channel)
            if channel.isClosedByPeer {
                channel.tunnel = nil
                channel.state = .closing
                tunnel.lost("\(self.host.label) closed the tunnel to \(tunnel.address)")
            }
        case .closing, .freed:
            return
        }
    }

    /// Closes a tunnel that the inner host no longer needs.
    func release(_ tunnel: Tunnel) {
        guard let channel = self.channels.first(where: { $0.tunnel === tunnel }) else { return }
        channel.tunnel = nil
        if channel.state != .opening {
            channel.state = .closing
        }
        channel.closingSince = BootTime.now()
        self.driver.settleLater(self)
    }
}
