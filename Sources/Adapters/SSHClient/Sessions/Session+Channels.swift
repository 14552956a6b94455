// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Runs commands on the channels of an open connection.
extension Session {
    /// Starts a command.
    ///
    /// A channel must be available.
    func start(_ command: Command) {
        command.session = self
        guard let connection = self.connection, connection.isAlive, let channel = connection.makeChannel() else {
            self.lose(command)
            self.end(nil)
            return
        }
        channel.command = command
        self.idleSince = nil
        self.channels.append(channel)
        self.advance(channel)
        self.driver.settleLater(self)
    }

    /// Advances every channel until no more packets arrive.
    func advanceAll(_ connection: Connection) {
        for _ in 0..<Self.roundsPerTurn {
            let taken = connection.packetsReceived
            for channel in self.channels {
                self.advance(channel)
            }
            if connection.wantsToWrite, connection.isAlive {
                connection.exchange()
            }
            guard connection.packetsReceived != taken, connection.isAlive else { return }
        }
        // More packets may be buffered in libssh, which the socket will not signal.
        self.driver.revisit(self)
    }

    /// The maximum number of passes over the channels per turn, so that other hosts are not starved.
    private static let roundsPerTurn = 16

    private func advance(_ channel: Channel) {
        if let tunnel = channel.tunnel {
            self.advanceTunnel(channel, tunnel)
        }
        if channel.state == .opening, channel.tunnel == nil {
            self.open(channel)
        }
        if channel.state == .requesting, channel.tunnel == nil {
            self.request(channel)
        }
        if channel.state == .running, channel.tunnel == nil {
            self.advanceTunnel(channel)
        }
        if channel.state == .closing {
            self.close(channel)
        }
    }

    private func open(_ channel: Channel) {
        switch channel.open() {
        case .again:
            return
        case .failed:
            // A dead connection is handled once for all its channels.
            guard self.connection?.isAlive == true else { return }
            self.refused(channel)
        case .done:
            self.hasOpenedChannel = true
            channel.state = channel.command == nil ? .closing : .requesting
        }
    }

    private func request(_ channel: Channel) {
        guard let command = channel.command else {
            channel.state = .closing
            return
        }
        if !command.mayHaveStarted {
            guard self.connection?.isAlive == true else { return }
            if let reason = command.request.objection?() {
                command.fail(SSHError(.cancelled, reason))
                channel.command = nil
                channel.state = .closing
                return
            }
            // Set this before the call, because sent bytes cannot be recalled.
            command.mayHaveStarted = true
            self.driver.mailbox.count { $0.commandsSent += 1 }
        }
        switch channel.request(command.request.text) {
        case .again:
            // If the server closes the channel without a reply, the command may have run.
            if channel.isClosedByPeer {
                channel.state = .running
            }
        case .failed:
            guard self.connection?.isAlive == true else { return }
            if self.connection?.lastErrorIsRefusal == true {
                // This is the only case in which a sent command is known not to have started.
                command.mayHaveStarted = false
            }
            command.fail(
                SSHError(
                    .channelRefused,
                    "\(self.host.label) refused to run a command for user '\(self.host.user)'; check its "
                        + "sshd configuration"
                )
            )
            channel.command = nil
            channel.state = .closing
        case .done:
            channel.state = .running
        }
    }

    private func advanceTunnel(_ channel: Channel) {
        guard let command = channel.command else {
            channel.state = .closing
            return
        }
        if !channel.isClosedByPeer, !channel.hasEnding {
            command.sendInput(over: channel)
        }
        command.showOutput()
        if channel.isClosedByPeer {
            self.ended(channel, command)
        } else if channel.hasEnding {
            command.awaitRestOfOutput(now: BootTime.now())
        }
    }

    /// Handles a channel that the server closed, which should have reported the command's exit.
    private func ended(_ channel: Channel, _ command: Command) {
        if channel.hasEnding {
            command.succeed(with: channel, outputIsComplete: true)
        } else {
            command.fail(
                SSHError(
                    .connectionLost,
                    "\(self.host.label) closed the command's channel without an exit status"
                )
            )
        }
        channel.command = nil
        channel.state = .closing
    }

    /// Handles the server's refusal to open a channel.
    private func refused(_ channel: Channel) {
        let reason = self.connection?.lastError ?? "no reason given"
        self.discard(channel)
        self.driver.mailbox.count { $0.channelsRefused += 1 }
        guard let command = channel.command else { return }
        channel.command = nil
        command.timesRefused += 1
        // The refusal reveals the server's limit. If it never allowed a channel, retire this connection.
        self.capacity = max(self.channels.count { $0.tunnel == nil }, self.hasOpenedChannel ? 1 : 0)
        self.isRetired = self.isRetired || self.capacity == 0
        self.pool.learn(channelsPerSession: self.capacity)
        guard command.timesRefused < HostPool.refusalLimit, self.hasOpenedChannel || command.timesRefused == 1 else {
            command.fail(
                SSHError(
                    .channelRefused,
                    "\(self.host.label) refused to open a channel for the command (\(reason)); check MaxSessions in "
                        + "its sshd configuration"
                )
            )
            return
        }
        self.pool.requeue(command)
    }

    private func close(_ channel: Channel) {
        let isSaid = channel.close()
        if isSaid, channel.isClosedByPeer {
            self.discard(channel)
        } else if channel.closingSince == nil {
            channel.closingSince = BootTime.now()
        }
    }

    func discard(_ channel: Channel) {
        self.connection?.free(channel)
        self.channels.removeAll { $0 === channel }
    }

    /// Closes the channel of a command that was cancelled or timed out.
    func release(_ command: Command) {
        guard let channel = self.channels.first(where: { $0.command === command }) else { return }
        channel.command = nil
        if channel.state != .opening {
            channel.state = .closing
        }
        channel.closingSince = BootTime.now()
        self.driver.settleLater(self)
    }

    func timeIsUp(for command: Command, now: BootTime) {
        guard let channel = self.channels.first(where: { $0.command === command }) else { return }
        if channel.hasEnding {
            command.succeed(with: channel, outputIsComplete: false)
        } else {
            command.failByTime(in: command.mayHaveStarted ? .command : .open)
            // A server that opened no channel within the timeout would fail the next command too.
            self.isRetired = self.isRetired || channel.state == .opening
        }
        self.release(command)
    }

    /// Handles a command whose connection died.
    ///
    /// A sent command is in doubt, and an unsent one is retried once.
    func lose(_ command: Command) {
        command.session = nil
        if !command.mayHaveStarted, !command.wasMoved {
            command.wasMoved = true
            self.driver.mailbox.count { $0.commandsMoved += 1 }
            self.pool.requeue(command)
        } else {
            let doubt = command.mayHaveStarted ? "the command may have run or still be running" : "nothing was sent"
            let how =
                self.isSilent
                ? "\(self.host.label) did not respond for \(self.driver.configuration.deadPeerAfter.inSeconds), so the connection was closed"
                : "the connection to \(self.host.label) was lost"
            command.fail(SSHError(.connectionLost, "\(how); \(doubt)"))
        }
    }
}
