// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SystemIO

/// One connection to a host, from the first packet to the last.
///
/// ```
///   connecting ──▶ handshaking ──▶ authenticating ──▶ open ──▶ ended
///       └───────────────┴────────────────┴───────────────────────▲
/// ```
///
/// The session lives on the driver's thread and makes non-blocking progress whenever its socket is ready. The host key
/// is verified between the handshake and authentication, so an unknown host learns neither the user nor the command.
final class Session: Sleeper {
    enum State {
        case connecting
        case handshaking
        case authenticating
        case open
        case ended
    }

    /// The state of the request for the agent's signature.
    enum AgentTurn {
        case notAsked
        case asked
        case answered([UInt8])
        case done
    }

    let id: DeadlineQueue.SleeperID
    unowned let pool: HostPool
    unowned let driver: Driver
    let prepared: PreparedHost
    let startedAt: BootTime
    var state = State.connecting
    var socket: ClientSocket?
    var connection: Connection?
    /// The tunnel through a jump host, used instead of addresses.
    var tunnel: Tunnel?
    var nextAddress = 0
    var addressDeadline: BootTime?
    var lastConnectFailure: SystemFailure?
    private var watched: (descriptor: CInt, interest: Poller.Interest)?
    var channels: [Channel] = []
    /// The number of channels that the server is known to allow.
    var capacity: Int
    var hasOpenedChannel = false
    var isRetired = false
    var idleSince: BootTime?
    /// The time of the last packet, and the packet count at that time.
    var lastPacketAt: BootTime?
    var lastPacketCount: UInt64 = 0
    /// The time of the last keep-alive request.
    var requestedAt: BootTime?
    var isSilent = false
    var agentTurn = AgentTurn.notAsked
    /// How many of our keys the server has refused.
    var refusedKeys = 0
    /// Set while the socket is used to fetch the host's certificate.
    var certificateFetch: HostCertificateFetch?
    var hasFetchedCertificate = false
    /// The reason that the host's key was refused before its certificate was fetched.
    var keyRefusal: SSHError?
    /// Bookkeeping for the driver.
    var isToBeSettled = false

    init(_ prepared: PreparedHost, pool: HostPool, driver: Driver) {
        self.id = driver.newID()
        self.prepared = prepared
        self.pool = pool
        self.driver = driver
        self.startedAt = BootTime.now()
        self.capacity = pool.channelsPerSession
        driver.register(self)
    }

    var host: SSHHost { self.pool.host }

    var isConnecting: Bool { self.phase != nil }

    /// The phase of a connection that is not open yet.
    var phase: SSHError.Phase? {
        switch self.state {
        case .connecting: .connect
        case .handshaking: .handshake
        case .authenticating: .authenticate
        case .open, .ended: nil
        }
    }

    var freePlaces: Int {
        guard self.state == .open, !self.isRetired else { return 0 }
        return max(self.capacity - self.channels.count { $0.tunnel == nil }, 0)
    }

    /// The number of further tunnels allowed.
    ///
    /// sshd limits sessions per connection, but not forwarded channels.
    var freeTunnels: Int {
        guard self.state == .open, !self.isRetired else { return 0 }
        return max(Self.tunnelLimit - self.channels.count { $0.tunnel != nil }, 0)
    }

    private static let tunnelLimit = 128

    // MARK: Turns

    /// Handles readiness of the socket.
    func isReady() {
        switch self.state {
        case .connecting:
            self.finishConnect()
        case .handshaking where self.certificateFetch != nil:
            self.continueFetchingCertificate()
        case .handshaking:
            self.connection.map { self.performHandshake($0) }
        case .authenticating:
            self.connection.map { self.authenticate($0) }
        case .open:
            self.connection?.exchange()
        case .ended:
            return
        }
        self.driver.settleLater(self)
    }

    /// Finishes a turn: advances the channels, detects a dead connection, handles retirement and idling, and updates
    /// the poller.
    func settle() {
        if self.state == .open {
            self.settleOpen()
        }
        if self.state != .ended {
            if let connection = self.connection {
                self.watch(connection.descriptor, for: connection.wantsToWrite ? [.read, .write] : .read)
            }
            self.driver.schedule(self.id)
        }
    }

    private func settleOpen() {
        guard let connection = self.connection else { return }
        self.advanceAll(connection)
        guard connection.isAlive else {
            self.end(nil)
            return
        }
        let now = BootTime.now()
        guard !self.checkLiveness(connection, now: now) else {
            self.isSilent = true
            self.end(nil)
            return
        }
        let grace = self.driver.configuration.closeGrace
        if self.channels.contains(where: { $0.closingSince.map { $0 + grace <= now } ?? false }) {
            self.isRetired = true
        }
        if self.isRetired, !self.channels.contains(where: \.isInUse) {
            self.end(nil)
            return
        }
        guard self.pool.hasWaiting || !self.channels.isEmpty else {
            let since = self.idleSince ?? now
            self.idleSince = since
            if since + self.pool.idleTimeout <= now {
                self.end(nil)
            }
            return
        }
        if self.freePlaces > 0 || self.freeTunnels > 0 {
            self.driver.assignLater(self.pool)
        }
    }

    /// Ends the session.
    ///
    /// `failure` is set only if it never opened.
    func end(_ failure: Failure?) {
        guard self.state != .ended else { return }
        let wasOpen = self.state == .open
        self.state = .ended
        self.unwatch()
        self.driver.mailbox.count { counters in
            if wasOpen {
                counters.sessionsClosed += 1
            } else {
                counters.connectsFailed += 1
            }
        }
        let abandoned = self.channels
        self.channels = []
        for channel in abandoned {
            if let tunnel = channel.tunnel {
                channel.tunnel = nil
                tunnel.lost("the connection to \(self.host.label) was lost")
            }
            if let command = channel.command {
                channel.command = nil
                if channel.hasEnding {
                    command.succeed(with: channel, outputIsComplete: channel.hasAllOutput)
                } else {
                    self.lose(command)
                }
            }
            self.connection?.free(channel)
        }
        self.connection?.disconnect()
        self.connection = nil
        self.socket = nil
        self.tunnel?.close()
        self.tunnel = nil
        self.driver.discard(self)
        self.pool.sessionEnded(self, failure)
    }

    func shutDown(_ error: SSHError) {
        for channel in self.channels {
            channel.command?.fail(error)
            channel.command = nil
        }
        self.end(nil)
    }

    // MARK: Time and readiness

    /// The connect deadline, which allows one more timeout for each jump host.
    var connectDeadline: BootTime { self.startedAt + self.host.connectTimeout * (1 + self.host.jumps.count) }

    var wakeAt: BootTime? {
        switch self.state {
        case .connecting: self.addressDeadline ?? self.connectDeadline
        case .handshaking, .authenticating: self.connectDeadline
        case .open: [self.retireDeadline ?? self.idleDeadline, self.keepAliveDeadline].compactMap(\.self).min()
        case .ended: nil
        }
    }

    private var retireDeadline: BootTime? {
        guard !self.isRetired else { return nil }
        return self.channels.compactMap(\.closingSince).min().map { $0 + self.driver.configuration.closeGrace }
    }

    private var idleDeadline: BootTime? {
        guard self.channels.isEmpty else { return nil }
        return self.idleSince.map { $0 + self.pool.idleTimeout }
    }

    func wake(now: BootTime) {
        self.driver.settleLater(self)
        guard let phase = self.phase else { return }
        if phase == .connect, now < self.connectDeadline, self.tunnel == nil {
            self.tryNextAddress()
        } else {
            self.end(self.timedOut(in: phase))
        }
    }

    func watch(_ descriptor: CInt, for interest: Poller.Interest) {
        if let watched = self.watched, watched.descriptor == descriptor {
            guard watched.interest != interest else { return }
            self.driver.poller.change(descriptor, to: interest, tag: self.id)
        } else {
            self.driver.poller.add(descriptor, for: interest, tag: self.id)
        }
        self.watched = (descriptor, interest)
    }

    func unwatch() {
        if let watched = self.watched {
            self.driver.poller.remove(watched.descriptor)
            self.watched = nil
        }
    }
}
