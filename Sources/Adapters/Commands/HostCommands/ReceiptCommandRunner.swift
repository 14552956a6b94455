// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
package import RunActions
package import RunPlan
package import RunPorts
package import RunVocabulary
package import SSHClient
import Synchronization
import SystemIO

/// Sends commands with a receipt on the target, so that each runs at most once and its outcome can be queried later.
package final class ReceiptCommandRunner: CommandRunner {
    /// The time from TERM to KILL when a command is stopped.
    static let grace = Duration.seconds(5)
    /// How long a command's waiter may wait for the host's own report before it gets the stop's result.
    private static let echo = Duration.seconds(5)
    private static let cutNote =
        "selfheal: live output was interrupted; connecting again\n"

    /// The state of a command in flight.
    struct Flight {
        var act: Action
        var node: Node?
        /// The task that waits for its end.
        var task: Task<CommandReport, Never>?
        /// The result of stopping it.
        var stopAnswer: CommandReport?
        var hasReceipt: Bool
        /// The host with the addresses that this engine sends it to.
        var host: SSHHost?
    }

    struct State {
        var flights: [EffectID: Flight] = [:]
        /// The commands that were stopped before they started, because tasks start in any order.
        var stoppedEarly: Set<EffectID> = []
        var pins: [String: ReceiptPin] = [:]
        /// The places on which a command may have been started.
        var places: [String: Place] = [:]
        /// A cache of each node's place, with parsed keys and no secrets.
        var placesOfNodes: [NodeName: (node: Node, place: Place)] = [:]
    }

    let client: SSHClient
    let term: Term
    let family: String
    let localDirectory: String
    let supervisor: LocalSupervisor
    let memory: any IncarnationMemory
    let timeLimit: RetrySettings
    let now: @Sendable () -> Instant
    private let objection: @Sendable (Action) -> String?
    let state = Mutex(State())

    /// Creates a runner.
    ///
    /// `family` names this store's sequence of terms on every host, which is independent of other stores' terms.
    /// `localDirectory` holds the receipts of local commands, which `supervisor` starts. `memory` records each host's
    /// receipt store and must outlive the engine. `now` is the clock of the run's events. `objection` is called after
    /// connecting, which can take seconds, and must not block.
    package init(
        client: SSHClient,
        term: Term,
        family: String,
        localDirectory: String,
        supervisor: LocalSupervisor = LocalSupervisor(),
        memory: any IncarnationMemory,
        now: @escaping @Sendable () -> Instant = { SystemWallClock().now },
        timeLimit: RetrySettings = RetrySettings(),
        objection: @escaping @Sendable (Action) -> String? = { _ in nil }
    ) {
        self.objection = objection
        self.now = now
        self.timeLimit = timeLimit
        self.family = family
        self.memory = memory
        self.client = client
        self.term = term
        self.localDirectory = localDirectory
        self.supervisor = supervisor
    }

    // MARK: Port

    package func run(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        let wasStopped = self.register(act, on: node)
        defer { self.discard(act.effect) }
        guard !wasStopped else {
            return CommandReport(.notSent(reason: "it was stopped before it was sent"))
        }
        return await self.wait(for: act) {
            act.repeating == .never
                ? await self.runUnguarded(act, on: node, onOutput: onOutput)
                : await self.runGuarded(act, on: node, onOutput: onOutput)
        }
    }

    /// Waits for a command in a separate task, which a stop can cancel.
    private func wait(for act: Action, _ body: @escaping @Sendable () async -> CommandReport) async -> CommandReport {
        let task = Task.immediate { await body() }
        let isStopAsked = self.state.withLock { state in
            state.flights[act.effect]?.task = task
            return state.stoppedEarly.contains(act.effect)
        }
        if isStopAsked, act.repeating == .never {
            // The stop arrived before the task existed, and the host has nothing to stop.
            task.cancel()
        }
        let report = await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            task.cancel()
        }
        if case .inDoubt = report.ending, let stopReport = self.state.withLock({ $0.flights[act.effect]?.stopAnswer }) {
            return stopReport
        }
        return report
    }

    private func runGuarded(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        do {
            let place = try await self.currentPlace(of: node, for: act)
            let known = try await self.incarnation(at: place)
            let command = try self.command(for: act)
            try await self.rememberAddresses(of: place, for: act)
            guard !self.isStopAsked(act.effect) else {
                return CommandReport(.notSent(reason: "it was stopped before it was sent"))
            }
            let live = LiveStreams(of: act.effect, onOutput: onOutput)
            let answer = try await self.start(command, at: self.place(place, for: act), known, showing: live)
            if case .report(let report) = answer, case .refused(let refusal) = report.answer,
                let result = await self.runWithoutReceipt(act, on: node, after: refusal, onOutput: onOutput)
            {
                return result
            }
            switch answer {
            case .report(let report) where !report.isUndecided: return CommandReport(report)
            case .notSent(let reason): return CommandReport(.notSent(reason: reason))
            case .report, .broken:
                // A stopped command needs no note, but the caller must still drop a partial secret.
                live.interrupt(with: Task.isCancelled ? "" : Self.cutNote)
                // The command survives the lost connection, so query its outcome.
                return await self.follow(act, at: place, showing: live)
            }
        } catch let error as PlaceError {
            return await self.runWithoutReceipt(act, on: node, after: error.refusal, onOutput: onOutput)
                ?? CommandReport(.notSent(reason: error.message))
        } catch {
            return CommandReport(.notSent(reason: "\(error)"))
        }
    }

    /// Returns the place as configured for starting this action.
    func place(_ place: Place, for act: Action) -> Place {
        var place = place
        place.transport = place.transport.checking { [objection = self.objection] in objection(act) }
        return place
    }

    /// Starts a command directly on this machine, or through the shell on another.
    private func start(
        _ command: ReceiptCommand,
        at place: Place,
        _ known: StoreIncarnation?,
        showing live: LiveStreams
    ) async throws -> Spoken {
        if let receipts = place.receipts, let known {
            try command.check()
            if let report = await receipts.run(command, in: known, self.timeLimit, showing: live) {
                return .report(report)
            }
        }
        let wrapper = try self.wrapper(at: place, incarnation: known)
        return await self.speak(
            try wrapper.start(command),
            wrapper,
            at: place,
            timeout: command.answersWithin + self.timeLimit.slack,
            keeping: command.outputLimit
        ) { live.consume($0) }
    }

    package func inquire(_ act: Action, on node: Node?) async -> CommandReport {
        await self.inquire(act, on: node) { _ in }
    }

    package func inquire(
        _ act: Action,
        on node: Node?,
        onOutput: @escaping @Sendable (CommandOutput) -> Void
    ) async -> CommandReport {
        let live = LiveStreams(of: act.effect, onOutput: onOutput)
        let wasStopped = self.register(act, on: node)
        defer { self.discard(act.effect) }
        let noReceipt = CommandReport(
            .inDoubt(reason: "the engine stopped while the command was running, and the command leaves no receipt")
        )
        guard act.repeating != .never else {
            return noReceipt
        }
        return await self.wait(for: act) {
            do {
                guard try await !self.wasSentWithoutReceipt(act) else {
                    return noReceipt
                }
                let place = try self.place(of: node)
                guard try await self.memory.incarnation(at: place.name) != nil else {
                    // The receipt store is recorded before any command starts, and none is recorded here.
                    return CommandReport(.notSent(reason: "no command was ever started there"))
                }
                if wasStopped, let stopped = await self.stopGuarded(act, on: node) {
                    return stopped
                }
                if node == nil, self.memory.isShared {
                    return try await self.followShared(act, at: place, showing: live)
                }
                return await self.follow(act, at: place, showing: live)
            } catch {
                let reason = (error as? PlaceError)?.message ?? "\(error)"
                return CommandReport(.inDoubt(reason: "the host cannot be queried: \(reason)"))
            }
        }
    }

    package func stop(_ effect: EffectID) async {
        let flight = self.state.withLock { state in
            state.stoppedEarly.insert(effect)
            return state.flights[effect]
        }
        guard let flight else {
            return
        }
        guard flight.hasReceipt else {
            flight.task?.cancel()
            return
        }
        let answer = await self.stopGuarded(flight.act, on: flight.node)
        let end = ContinuousClock.now + Self.echo
        var pause = Backoff(longest: .milliseconds(250))
        while self.isInFlight(effect), case .some = answer, ContinuousClock.now < end, await pause.rest() {}
        let task = self.state.withLock { state in
            if let answer {
                state.flights[effect]?.stopAnswer = answer
            }
            return state.flights[effect]?.task
        }
        task?.cancel()
    }

    /// Tries to stop a command until the host confirms that it is gone, it ends, or the timeout passes.
    ///
    /// - Returns: The resulting report, or `nil` if the command ended meanwhile.
    private func stopGuarded(_ act: Action, on node: Node?) async -> CommandReport? {
        let end = ContinuousClock.now + self.timeLimit.stop
        var pause = Backoff(longest: .seconds(5))
        var last = "the host did not respond"
        repeat {
            switch await self.requestStop(act, on: node, until: end) {
            case .report(let report):
                switch report.answer {
                case .doubt(.unreadable(let why)): last = why
                case .doubt(.notConfirmedGone), .running, .opened, .swept, .stored, .never(sealed: false):
                    last = CommandReport(report).ending.doubt ?? "it is still running"
                case .refused(let refusal):
                    return .inDoubtAfterStop("\(refusal)")
                case .done, .never(sealed: true), .doubt: return CommandReport(report)
                }
            case .notSent(let reason), .broken(let reason): last = reason
            }
            guard await pause.rest() else {
                break
            }
        } while self.isInFlight(act.effect) && ContinuousClock.now < end
        return self.isInFlight(act.effect) ? .inDoubtAfterStop(last) : nil
    }

    private func requestStop(_ act: Action, on node: Node?, until end: ContinuousClock.Instant) async -> Spoken {
        do {
            let place = try self.place(of: node)
            let pin = try await self.pin(at: place)
            let wrapper = try self.wrapper(at: place, incarnation: pin?.incarnation)
            let id = try self.receiptID(of: act)
            let script = wrapper.stop(
                id,
                begunAgo: self.age(of: act),
                grace: Self.grace,
                outputLimit: Self.share(of: act),
                forgetting: act.holdsSecrets
            )
            let needed = Self.grace + ReceiptWrapper.confirmation + .seconds(5)
            let left = max(end - ContinuousClock.now, .seconds(5))
            let timeout = min(needed, left)
            let answer = try await self.askWhereSent(act, at: place) {
                await self.speak(script, wrapper, at: $0, timeout: timeout, keeping: Self.share(of: act))
            }
            return answer.believed(by: pin)
        } catch let error as PlaceError {
            return .notSent(error.message)
        } catch {
            return .notSent("\(error)")
        }
    }

    /// Registers a command, and returns whether it was stopped before it started.
    private func register(_ act: Action, on node: Node?) -> Bool {
        self.state.withLock { state in
            state.flights[act.effect] = Flight(act: act, node: node, hasReceipt: act.repeating != .never)
            return state.stoppedEarly.remove(act.effect) != nil
        }
    }

    private func isInFlight(_ effect: EffectID) -> Bool {
        self.state.withLock { $0.flights[effect] != nil }
    }

    func isStopAsked(_ effect: EffectID) -> Bool {
        self.state.withLock { $0.stoppedEarly.contains(effect) }
    }

    private func discard(_ effect: EffectID) {
        self.state.withLock { state in
            state.flights[effect] = nil
            state.stoppedEarly.remove(effect)
        }
    }

    // MARK: Inquiries

    /// Polls the host until it reports how the command ended, or until the timeouts pass.
    ///
    /// The query seals the receipt, which makes a "never" final. A start may still be in flight, from a crashed engine
    /// or over our own lost connection.
    func follow(_ act: Action, at place: Place, showing live: LiveStreams) async -> CommandReport {
        let clock = ContinuousClock()
        var pause = Backoff(longest: .seconds(4))
        var isRunning = false
        let end = clock.now + act.timeout.duration + Self.grace + ReceiptWrapper.confirmation + self.timeLimit.slack
        var last = "the host did not respond"
        var asksFirst = true
        while clock.now < end, !Task.isCancelled {
            let answer = await self.askOnce(
                act,
                at: place,
                attaching: !asksFirst,
                until: end - clock.now,
                showing: live
            )
            switch answer {
            case .report(let report):
                switch report.answer {
                case .running:
                    asksFirst = false
                    isRunning = true
                    last = "it is still running"
                case .doubt(.unreadable(let why)):
                    last = why
                    _ = await pause.rest()
                // Trust "never" only if it is sealed. A refusal is not an answer.
                case .never(sealed: false): return CommandReport(.inDoubt(reason: "its receipt is gone"))
                case .refused(let refusal):
                    return CommandReport(.inDoubt(reason: "the host cannot report its result: \(refusal)"))
                default: return CommandReport(report)
                }
            case .notSent(let reason), .broken(let reason):
                last = reason
                _ = await pause.rest()
            }
        }
        if isRunning, !Task.isCancelled {
            // The host's watcher is gone, so stop the command from here.
            let node = self.state.withLock { $0.flights[act.effect]?.node }
            if let stopped = await self.stopGuarded(act, on: node) {
                return stopped
            }
        }
        return CommandReport(.inDoubt(reason: "the host could not be queried in time: \(last)"))
    }

    func askOnce(
        _ act: Action,
        at place: Place,
        attaching: Bool,
        until: Duration,
        showing live: LiveStreams
    ) async -> Spoken {
        do {
            let pin = try await self.pin(at: place)
            let wrapper = try self.wrapper(at: place, incarnation: pin?.incarnation)
            let id = try self.receiptID(of: act)
            let timeLimit = min(until, .seconds(30))
            let share = Self.share(of: act)
            let script =
                attaching
                ? wrapper.attach(id, timeLimit: timeLimit, outputLimit: share, forgetting: act.holdsSecrets)
                : wrapper.ask(
                    id,
                    begunAgo: self.age(of: act),
                    sealing: true,
                    outputLimit: share,
                    forgetting: act.holdsSecrets
                )
            let timeout = timeLimit + self.timeLimit.slack
            return try await self.askWhereSent(act, at: place) {
                live.restart()
                return await self.speak(
                    script,
                    wrapper,
                    at: $0,
                    timeout: timeout,
                    keeping: share,
                    onEvent: live.consume
                )
            }.believed(by: pin)
        } catch {
            return .notSent("\(error)")
        }
    }

    /// Returns the action's age, or `nil` if the clock has since been set back by a day or more.
    ///
    /// A smaller difference gives an age of zero, because a new leader's clock may be behind the old leader's.
    private func age(of act: Action) -> Duration? {
        let now = self.now()
        let isSetBack = act.requestedAt.elapsed(since: now).duration >= .seconds(86_400)
        return isSetBack ? nil : now.elapsed(since: act.requestedAt).duration
    }

    // MARK: Transport

    enum Spoken {
        case report(ReceiptReport)
        case notSent(String)
        case broken(String)
    }

    /// Sends a program and parses its answer, keeping at most `keeping` bytes from each end of a stream.
    func speak(
        _ script: RemoteScript,
        _ wrapper: ReceiptWrapper,
        at place: Place,
        timeout: Duration,
        keeping limit: Int = 0,
        onEvent: @escaping @Sendable (ReceiptAnswerParser.Event) -> Void = { _ in }
    ) async -> Spoken {
        let parser = ParserBox(nonce: wrapper.nonce, outputLimit: limit)
        let result = await place.transport.run(script, timeout: timeout) { bytes in
            for event in parser.consume(bytes) {
                onEvent(event)
            }
        }
        if parser.haveGroupsChanged {
            place.transport.renewLogin()
        }
        switch result {
        case .notSent(let reason, _): return .notSent(reason)
        case .exited(let status, let errors):
            var report = parser.finish(exitStatus: status)
            if case .refused(.loginFailed(let output)) = report.answer {
                let failure = LoginFailure(status: status, output: Array(output.utf8), errors: errors)
                if let refusal = failure.refusalToBecome(at: place) {
                    return .notSent(refusal)
                }
                report.answer = .refused(.loginFailed(failure.description))
            }
            return .report(report)
        // The shell is gone, and the command is not its child.
        case .ended: return .broken("the local shell was terminated")
        case .broken(let reason):
            let report = parser.finish(exitStatus: nil)
            if case .doubt(.unreadable) = report.answer {
                return .broken(reason)
            }
            return .report(report)
        }
    }

    func wrapper(at place: Place, incarnation: StoreIncarnation?) throws(ReceiptError) -> ReceiptWrapper {
        try ReceiptWrapper(
            store: place.store,
            term: Fencing.isEnabled ? self.term.number : 1,
            nonce: Nonce.fresh(),
            incarnation: incarnation
        )
    }

    private func command(for act: Action) throws(ReceiptError) -> ReceiptCommand {
        let (words, environment, input) = try Self.parts(of: act)
        return ReceiptCommand(
            id: try self.receiptID(of: act),
            words: words,
            environment: environment,
            workingDirectory: act.setting.directory,
            standardInput: input,
            budget: act.timeout.duration,
            grace: Self.grace,
            outputLimit: Self.share(of: act),
            holdsSecrets: act.holdsSecrets
        )
    }

    /// Returns the number of bytes kept from each end of a stream, leaving room for the gap marker.
    static func share(of act: Action) -> Int {
        max(act.outputLimit - CommandReport.gap.utf8.count, 0) / 2
    }
}
