// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SystemIO

/// The single thread that runs all connections.
///
/// It sleeps until a socket is ready, a message arrives or a timer expires, and then does all the work that does not
/// block. The consequences of events are applied at the end of the turn, so no handler sees its lists change during
/// iteration.
final class Driver {
    let configuration: SSHClient.Configuration
    let mailbox: Mailbox
    /// The certificates that hosts presented last.
    var hostCertificates: [SSHHost: SSHCertificate] = [:]
    let poller: Poller
    private let timer: DeadlineTimer
    private static let timerTag = UInt64.max
    private let preparations: BlockingWorkPool

    private struct Registration {
        let sleeper: any Sleeper
        /// The time of its earliest entry in the queue.
        var queued: BootTime?
    }

    private static let mailboxTag: UInt64 = 0

    private var lastID: UInt64 = 0
    private var sleepers: [DeadlineQueue.SleeperID: Registration] = [:]
    private var deadlines = DeadlineQueue()
    private var pools: [SSHHost: HostPool] = [:]
    /// The pool with the highest generation, for each configured host that has generations.
    private var newestPools: [SSHHost: HostPool] = [:]
    private var commands: [ObjectIdentifier: Command] = [:]
    private var sessions: [UInt64: Session] = [:]
    private var tunnels: [UInt64: Tunnel] = [:]

    private var poolsToAssign: [HostPool] = []
    private var sessionsToSettle: [Session] = []
    private var sessionsToRevisit: [Session] = []
    private var isEnding = false

    init(_ configuration: SSHClient.Configuration, _ mailbox: Mailbox, _ poller: Poller, _ timer: DeadlineTimer) {
        self.configuration = configuration
        self.mailbox = mailbox
        self.poller = poller
        self.timer = timer
        self.preparations = BlockingWorkPool(mailbox: mailbox)
        self.poller.add(mailbox.descriptor, for: .read, tag: Self.mailboxTag)
        self.poller.add(timer.descriptor, for: .read, tag: Self.timerTag)
    }

    /// Runs the loop.
    ///
    /// Call it inside the ``LibraryGate``.
    func run() {
        var ready: [Poller.Event] = []
        var armed: BootTime?
        while !self.isEnding {
            let revisits = self.sessionsToRevisit
            self.sessionsToRevisit = []
            let deadline = revisits.isEmpty ? self.deadlines.earliest : BootTime(nanoseconds: 0)
            if deadline != armed || ready.contains(where: { $0.tag == Self.timerTag }) {
                self.timer.set(deadline)
                armed = deadline
            }
            LibraryGate.leave()
            self.poller.wait(into: &ready, milliseconds: -1)
            LibraryGate.enter()
            for tag in ready.lazy.map(\.tag) where tag != Self.timerTag {
                if tag == Self.mailboxTag {
                    self.readMessages()
                } else {
                    // Already gone if an earlier event of this batch ended it.
                    self.sessions[tag]?.isReady()
                    self.tunnels[tag]?.isReady()
                }
            }
            for session in revisits {
                self.settleLater(session)
            }
            self.wakeSleepers()
            self.settleAll()
        }
        self.mailbox.ended()
    }

    // MARK: Messages

    private func readMessages() {
        for letter in self.mailbox.takeAll() {
            switch letter {
            case .run(let request): self.accept(request)
            case .cancel(let ticket): self.cancel(ticket)
            case .signed(let session, let answer): self.sessions[session]?.agentAnswered(answer)
            case .prepared(let host, let result): self.pools[host]?.prepared(result)
            case .retire(let host): self.retireSessions(to: host)
            case .shutDown: self.shutDown()
            }
        }
    }

    private func accept(_ request: CommandRequest) {
        let pool = self.pool(for: request.host)
        let command = Command(request, id: self.newID(), pool: pool, driver: self)
        guard !self.isEnding else {
            command.fail(Self.shutDownError)
            return
        }
        self.commands[ObjectIdentifier(request.ticket)] = command
        self.register(command, command.id)
        self.schedule(command.id)
        // A caller may be cancelled before its message arrives.
        guard !request.ticket.isCancelled else {
            self.cancel(request.ticket)
            return
        }
        pool.add(command)
    }

    private func cancel(_ ticket: CommandTicket) {
        guard let command = self.commands[ObjectIdentifier(ticket)] else { return }
        let session = command.session
        let label = command.request.host.label
        command.pool.withdraw(command)
        command.fail(
            SSHError(
                .cancelled,
                command.mayHaveStarted
                    ? "the command on \(label) was abandoned; it may still be running there"
                    : "the command for \(label) was abandoned before it was sent"
            )
        )
        session?.release(command)
        self.assignLater(command.pool)
    }

    private func retireSessions(to host: SSHHost) {
        for session in self.sessions.values
        where (session.host.address, session.host.port, session.host.user) == (host.address, host.port, host.user) {
            session.isRetired = true
            self.settleLater(session)
        }
    }

    private static let shutDownError = SSHError(.shutDown, "Selfheal is shutting down")

    private func shutDown() {
        self.isEnding = true
        for pool in self.pools.values {
            pool.shutDown(Self.shutDownError)
        }
        for command in Array(self.commands.values) {
            command.fail(Self.shutDownError)
        }
    }

    func pool(for host: SSHHost) -> HostPool {
        if let pool = self.pools[host] {
            return pool
        }
        let pool = HostPool(host, id: self.newID(), driver: self)
        self.pools[host] = pool
        self.register(pool, pool.id)
        if let generation = host.generation {
            let isNewest = generation >= self.newestPools[host.unlocated]?.host.generation ?? 0
            let older = isNewest ? self.newestPools.updateValue(pool, forKey: host.unlocated) : pool
            older?.supersede()
        }
        return pool
    }

    func sign(_ request: [UInt8], with agent: SSHAgent, for session: Session) {
        self.preparations.sign(request, with: agent, for: session.id)
    }

    func prepare(_ host: SSHHost) {
        self.preparations.prepare(host)
    }

    // MARK: Settling

    func assignLater(_ pool: HostPool) {
        guard !pool.isToBeAssigned else { return }
        pool.isToBeAssigned = true
        self.poolsToAssign.append(pool)
    }

    func settleLater(_ session: Session) {
        guard !session.isToBeSettled else { return }
        session.isToBeSettled = true
        self.sessionsToSettle.append(session)
    }

    /// Schedules a session to be settled again after the others have had their turn.
    func revisit(_ session: Session) {
        self.sessionsToRevisit.append(session)
    }

    private func settleAll() {
        // This terminates, because each round consumes waiting commands, free channels or connections.
        while !self.isEnding {
            if let pool = self.poolsToAssign.popLast() {
                pool.isToBeAssigned = false
                pool.assign()
            } else if let session = self.sessionsToSettle.popLast() {
                session.isToBeSettled = false
                session.settle()
            } else {
                return
            }
        }
    }

    // MARK: Registration

    func newID() -> UInt64 {
        self.lastID += 1
        return self.lastID
    }

    func register(_ sleeper: any Sleeper, _ id: DeadlineQueue.SleeperID) {
        self.sleepers[id] = Registration(sleeper: sleeper)
    }

    func register(_ session: Session) {
        self.sessions[session.id] = session
        self.register(session, session.id)
    }

    func discard(_ session: Session) {
        self.sessions[session.id] = nil
        self.sleepers[session.id] = nil
    }

    func register(_ tunnel: Tunnel) {
        self.tunnels[tunnel.id] = tunnel
    }

    func discard(_ tunnel: Tunnel) {
        self.tunnels[tunnel.id] = nil
    }

    func discard(_ command: Command) {
        self.commands[ObjectIdentifier(command.request.ticket)] = nil
        self.sleepers[command.id] = nil
        self.mailbox.commandFinished()
    }

    func dropIfUnused(_ pool: HostPool) {
        // A tunnel that ends late may refer to a dropped pool, and its host may have a new pool by now.
        guard pool.isUnused, self.pools[pool.host] === pool else { return }
        self.pools[pool.host] = nil
        if self.newestPools[pool.host.unlocated] === pool {
            self.newestPools[pool.host.unlocated] = nil
        }
        self.sleepers[pool.id] = nil
    }

    // MARK: Time

    /// The ratio of stale to live entries at which the queue is rebuilt.
    private static let staleFactor = 4

    /// Ensures that a sleeper is woken at its current wake-up time.
    func schedule(_ id: DeadlineQueue.SleeperID) {
        guard let registration = self.sleepers[id], let moment = registration.sleeper.wakeAt else { return }
        // An earlier entry will reschedule it.
        if let queued = registration.queued, queued <= moment {
            return
        }
        self.sleepers[id]?.queued = moment
        self.deadlines.insert(id, at: moment)
        if self.deadlines.count > 1_024, self.deadlines.count > Self.staleFactor * self.sleepers.count {
            self.deadlines.rebuild(
                from: self.sleepers.compactMap { id, registration in registration.queued.map { (id, $0) } }
            )
        }
    }

    private func wakeSleepers() {
        let now = BootTime.now()
        while let id = self.deadlines.popDue(now: now) {
            guard let registration = self.sleepers[id] else { continue }
            self.sleepers[id]?.queued = nil
            if let moment = registration.sleeper.wakeAt, moment <= now {
                registration.sleeper.wake(now: now)
            } else {
                self.schedule(id)
            }
        }
    }
}
