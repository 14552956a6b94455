// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SystemIO

/// Opens the connection.
extension Session {
    func begin() {
        if let outer = self.host.outer {
            self.requestTunnel(through: outer)
        } else {
            self.tryNextAddress()
        }
        self.driver.settleLater(self)
    }

    func tryNextAddress() {
        while self.nextAddress < self.prepared.addresses.count {
            let address = self.prepared.addresses[self.nextAddress]
            self.nextAddress += 1
            self.unwatch()
            do {
                let socket = try ClientSocket(
                    family: address.family,
                    deadPeerAfter: self.driver.configuration.deadPeerAfter
                )
                self.socket = socket
                switch socket.connect(to: address) {
                case .connected:
                    self.startHandshake(over: socket)
                    return
                case .underway:
                    // Each address gets an equal share of the remaining time.
                    let left = self.connectDeadline - BootTime.now()
                    let shares = self.prepared.addresses.count - self.nextAddress + 1
                    self.addressDeadline = BootTime.now() + left / shares
                    self.watch(socket.descriptor, for: .write)
                    return
                case .failed(let errno):
                    self.lastConnectFailure = SystemFailure(errno: errno)
                }
            } catch {
                self.lastConnectFailure = error
            }
        }
        self.end(self.notConnected(self.lastConnectFailure))
    }

    func finishConnect() {
        guard let socket = self.socket else { return }
        let errno = socket.connectError()
        guard errno == 0 else {
            self.lastConnectFailure = SystemFailure(errno: errno)
            self.tryNextAddress()
            return
        }
        self.startHandshake(over: socket)
    }

    func startHandshake(over socket: ClientSocket) {
        self.addressDeadline = nil
        let pins = self.pins
        if self.mayFetchCertificate, pins.accepted.isEmpty || self.keyRefusal != nil {
            self.startFetchingCertificate(over: socket)
            return
        }
        guard let connection = Connection.make(over: socket, to: self.host, pins) else {
            self.end(Failure("libssh could not start a session with \(self.host.label)", .handshakeFailed))
            return
        }
        self.connection = connection
        self.state = .handshaking
        self.performHandshake(connection)
    }

    func performHandshake(_ connection: Connection) {
        switch connection.performHandshake() {
        case .again:
            return
        case .failed:
            self.end(self.handshakeFailed(connection.lastError))
        case .done:
            let refusal = HostKeyCheck.refusal(of: connection, for: self.host, self.pins)
            if self.host.isKeyScan, refusal == nil || !self.mayFetchCertificate {
                let end = HostKeyCheck.endOfScan(connection, self.pins, refusal: refusal)
                self.end(Failure(error: end, isRetriable: false))
                return
            }
            if let refusal {
                if self.mayFetchCertificate {
                    self.keyRefusal = refusal
                    self.reconnect()
                } else {
                    self.end(Failure(error: refusal, isRetriable: false))
                }
                return
            }
            self.state = .authenticating
            self.authenticate(connection)
        }
    }

    func authenticate(_ connection: Connection) {
        let step: Connection.Step
        switch self.prepared.proof {
        case .keys(let keys):
            step = connection.authenticate(with: keys[self.refusedKeys])
            if step == .failed, connection.isAlive, self.refusedKeys + 1 < keys.count {
                self.refusedKeys += 1
                self.authenticate(connection)
                return
            }
        case .agent(let agent, let identities):
            guard let next = self.authenticate(connection, agent, identities) else { return }
            step = next
        }
        switch step {
        case .again:
            return
        case .failed:
            let reason = connection.lastError
            let banner = connection.banner
            self.end(
                connection.isAlive
                    ? self.notAuthenticated(reason, banner: banner) : self.closedAtLogin(reason, banner: banner)
            )
        case .done:
            self.state = .open
            self.lastPacketAt = nil
            self.driver.mailbox.count { $0.sessionsOpened += 1 }
            self.pool.sessionOpened(self)
        }
    }

    /// Advances authentication.
    ///
    /// There is no result while the agent is being asked.
    private func authenticate(
        _ connection: Connection,
        _ agent: SSHAgent,
        _ identities: [[UInt8]]
    ) -> Connection.Step? {
        let answer: [UInt8]?
        switch self.agentTurn {
        case .asked:
            return nil
        case .answered(let bytes):
            answer = bytes
            self.agentTurn = .done
        case .notAsked, .done:
            answer = nil
        }
        switch connection.authenticate(withAgents: identities, answer: answer) {
        case .again: return .again
        case .done: return .done
        case .failed: return .failed
        case .sign(let request):
            self.agentTurn = .asked
            self.driver.sign(request, with: agent, for: self)
            return nil
        }
    }

    func agentAnswered(_ answer: Result<[UInt8], SSHAgent.Failure>) {
        guard self.state == .authenticating, let connection = self.connection else { return }
        switch answer {
        case .success(let bytes) where bytes.first == SSHAgent.Message.signature:
            self.agentTurn = .answered(bytes)
            self.authenticate(connection)
            self.driver.settleLater(self)
        case .success:
            self.end(Failure("the ssh-agent did not sign for \(self.host.label)", .agentUnavailable))
        case .failure(let failure):
            self.end(
                Failure("the ssh-agent did not sign for \(self.host.label): \(failure.message)", .agentUnavailable)
            )
        }
    }
}
