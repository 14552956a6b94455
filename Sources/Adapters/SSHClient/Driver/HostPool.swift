// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The connections to one host, and the commands that wait for a channel.
///
/// It is confined to the driver's thread. It decides when to connect, which connection a command gets, and how a failed
/// connection affects waiting commands.
final class HostPool: Sleeper {
    /// The number of attempts for a connection that is dropped before it opens.
    ///
    /// sshd drops connections at random when many are made at once.
    static let connectAttempts = 5
    /// The number of times that a command may be refused a channel.
    static let refusalLimit = 8
    /// How long loaded keys are reused.
    static let preparationAge = Duration.seconds(2)

    private enum Preparation {
        case none
        case underway
        case ready(PreparedHost, at: BootTime)
    }

    let id: DeadlineQueue.SleeperID
    let host: SSHHost
    private unowned let driver: Driver
    private var waiting: [Command] = []
    /// The pending tunnels to hosts behind this one.
    private var waitingTunnels: [Tunnel] = []
    private(set) var sessions: [Session] = []
    /// Bookkeeping for the driver.
    var isToBeAssigned = false
    /// The number of commands that one connection to this host is known to allow.
    private(set) var channelsPerSession: Int
    private(set) var idleTimeout: Duration
    private var preparation = Preparation.none
    /// The deadline of the current preparation.
    private var preparationDeadline: BootTime?
    private var failedConnects = 0
    private var noConnectBefore: BootTime?

    init(_ host: SSHHost, id: DeadlineQueue.SleeperID, driver: Driver) {
        self.host = host
        self.id = id
        self.driver = driver
        self.channelsPerSession = driver.configuration.channelsPerSession
        self.idleTimeout = driver.configuration.idleTimeout
    }

    /// Closes each connection once it is idle, because a newer generation takes the further commands.
    func supersede() {
        self.idleTimeout = .zero
        for session in self.sessions {
            self.driver.settleLater(session)
        }
    }

    var isUnused: Bool {
        guard case .underway = self.preparation else { return !self.hasWaiting && self.sessions.isEmpty }
        return false
    }

    // MARK: Commands

    var hasWaiting: Bool { !self.waiting.isEmpty || !self.waitingTunnels.isEmpty }

    func add(_ command: Command) {
        self.waiting.append(command)
        self.driver.assignLater(self)
    }

    func add(_ tunnel: Tunnel) {
        self.waitingTunnels.append(tunnel)
        self.driver.assignLater(self)
    }

    func withdraw(_ tunnel: Tunnel) {
        self.waitingTunnels.removeAll { $0 === tunnel }
        self.driver.assignLater(self)
    }

    /// Requeues a command that lost its channel at the front, because it has waited longest.
    func requeue(_ command: Command) {
        command.session = nil
        self.waiting.insert(command, at: 0)
        self.driver.assignLater(self)
    }

    func withdraw(_ command: Command) {
        self.waiting.removeAll { $0 === command }
    }

    func timeIsUp(for command: Command) {
        // If no connection is being made, all existing ones are full.
        let phase = self.sessions.compactMap(\.phase).first ?? (self.isPreparing ? .resolve : .queue)
        self.withdraw(command)
        command.failByTime(in: phase)
    }

    /// Assigns waiting commands to connections, and opens connections for the rest.
    func assign() {
        while let tunnel = self.waitingTunnels.first, let session = self.sessions.first(where: { $0.freeTunnels > 0 }) {
            self.waitingTunnels.removeFirst()
            session.start(tunnel)
        }
        while let command = self.waiting.first, let session = self.freestSession() {
            self.waiting.removeFirst()
            session.start(command)
        }
        self.connectIfNeeded()
        self.driver.dropIfUnused(self)
    }

    private func freestSession() -> Session? {
        self.sessions.filter { $0.freePlaces > 0 }.max { $0.freePlaces < $1.freePlaces }
    }

    // MARK: Connections

    private var isPreparing: Bool {
        if case .underway = self.preparation { true } else { false }
    }

    private func connectIfNeeded() {
        let configuration = self.driver.configuration
        let connecting = self.sessions.count { $0.isConnecting }
        let ways = self.waitingTunnels.isEmpty || connecting > 0 ? 0 : 1
        let shortfall = max(self.waiting.count - connecting * self.channelsPerSession, ways)
        guard shortfall > 0, self.sessions.count < configuration.sessionsPerHost else { return }
        let now = BootTime.now()
        if let noConnectBefore = self.noConnectBefore, now < noConnectBefore {
            self.driver.schedule(self.id)
            return
        }
        self.noConnectBefore = nil
        switch self.preparation {
        case .underway:
            if self.preparationDeadline == nil {
                self.awaitPreparation(now: now)
            }
        case .ready(let prepared, let moment) where now < moment + Self.preparationAge:
            let wanted = (shortfall + self.channelsPerSession - 1) / self.channelsPerSession
            for _ in 0..<min(wanted, configuration.sessionsPerHost - self.sessions.count) {
                self.connect(prepared)
            }
        case .none, .ready:
            self.preparation = .underway
            self.awaitPreparation(now: now)
            self.driver.prepare(self.host)
        }
    }

    private func awaitPreparation(now: BootTime) {
        self.preparationDeadline = now + self.host.connectTimeout
        self.driver.schedule(self.id)
    }

    func prepared(_ result: Result<PreparedHost, SSHError>) {
        self.preparationDeadline = nil
        switch result {
        case .success(let prepared):
            self.preparation = .ready(prepared, at: BootTime.now())
            self.driver.assignLater(self)
        case .failure(let error):
            self.preparation = .none
            self.driver.mailbox.count { $0.connectsFailed += 1 }
            self.giveUp(error)
        }
    }

    private func connect(_ prepared: PreparedHost) {
        let session = Session(prepared, pool: self, driver: self.driver)
        self.sessions.append(session)
        session.begin()
    }

    /// Records the server's channel limit per connection.
    func learn(channelsPerSession count: Int) {
        self.channelsPerSession = max(1, min(self.channelsPerSession, count))
    }

    /// Handles a connection that is ready for commands.
    func sessionOpened(_ session: Session) {
        self.failedConnects = 0
        self.driver.assignLater(self)
    }

    /// Handles a closed connection.
    ///
    /// `failure` is set if it never opened.
    func sessionEnded(_ session: Session, _ failure: Session.Failure?) {
        self.sessions.removeAll { $0 === session }
        self.driver.assignLater(self)
        guard let failure else { return }
        let now = BootTime.now()
        // Simultaneous failures count as one.
        if now >= self.noConnectBefore ?? now {
            self.failedConnects += 1
        }
        if failure.isRetriable, self.failedConnects < Self.connectAttempts {
            // Stagger by connection id, so that connections that were dropped together do not retry together.
            let spread = Int(session.id % 8) * 15
            self.noConnectBefore = now + .milliseconds(100 << (self.failedConnects - 1) + spread)
        } else if self.sessions.contains(where: { !$0.isConnecting }) {
            // The host is reachable, and only an additional connection failed.
            self.noConnectBefore = now + .seconds(1)
        } else {
            self.failedConnects = 0
            self.giveUp(failure.error)
        }
    }

    private func giveUp(_ error: SSHError) {
        let failed = self.waiting
        self.waiting = []
        for command in failed {
            command.fail(error)
        }
        let ways = self.waitingTunnels
        self.waitingTunnels = []
        for tunnel in ways {
            tunnel.fail(error)
        }
    }

    /// Closes all connections, and fails each command with `error`.
    func shutDown(_ error: SSHError) {
        self.giveUp(error)
        for session in self.sessions {
            session.shutDown(error)
        }
    }

    // MARK: Time

    var wakeAt: BootTime? {
        switch (self.preparationDeadline, self.hasWaiting ? self.noConnectBefore : nil) {
        case (let one?, let other?): min(one, other)
        case (let one, let other): one ?? other
        }
    }

    func wake(now: BootTime) {
        if let deadline = self.preparationDeadline, deadline <= now {
            // The thread continues, and its result is used by later commands.
            self.preparationDeadline = nil
            self.driver.assignLater(self)
            let limit = self.host.connectTimeout.inSeconds
            self.giveUp(
                SSHError(
                    .timedOut(.resolve),
                    "the keys for \(self.host.label) were not loaded within \(limit); check the key files or the agent"
                )
            )
            return
        }
        self.assign()
    }
}
