// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import ProblemTracking
import RunActions
import RunCore
import RunPlan
package import RunVocabulary
import WatchSettings

/// One seeded history of a daemon in virtual time, with the real monitor, runs, outbox and escalations.
///
/// Trouble comes for a quarter of an hour, or twice as long in the last two worlds. Then everything recovers, and every page must get resolved.
package struct History {
    /// A mistake that the simulated daemon can make on purpose, to show that the checks find it.
    package enum Fault: String, CaseIterable, Sendable {
        case resolvesWhenRunSucceeds
        case keepsObsoleteRequests
        case ignoresUnhandledNodes
        case forgetsProblemsAtRestart
        case forgetsNodesAtRestart
        case ignoresBlindness
        case ignoresWindows
        case holdsNothingForRuns
        case hidesLeftovers
        case trustsExitStatus
        case ignoresHoldsInManualRuns
        case forgetsHoldsAtRename
        case missesSilencedRecoveries
        case omitsCommands
        case ignoresSeveralHangs
    }

    /// The kinds of trouble that a history has.
    package enum World: String, CaseIterable, Sendable {
        case plain
        /// Operators hold nodes and interfere with runs.
        case operated
        /// The operated world with generated triggers, schedules and renames.
        case varied
        /// The operated world with blind and optional monitors, a maintenance window, and nodes that crash twice.
        case obscured
        /// The plain world in which timeouts are hangs, for which an automatic runbook restarts web servers.
        case stalled
    }

    enum Event {
        case fail(NodeName, Truth.Failure, for: Milliseconds)
        case recover(NodeName, since: Instant)
        case fire(queue: String, for: Milliseconds)
        case endAlert(queue: String, since: Instant)
        /// The alert's sender repeats its state until the daemon has it.
        case send(queue: String, since: Instant)
        /// The sender repeats a recovery if the daemon crashed before it answered.
        case awaitAnswer(queue: String, since: Instant, process: Int)
        case blind(NodeName, Bool)
        case webhook
        case maintain
        case operate(Operation)
        case freeze(for: Milliseconds)
        case unfreeze
        case reload
        case rename
        case crash(for: Milliseconds)
        case start
        case endCommand(RunID, Action)
        /// A restart takes effect, possibly after its command has ended.
        case goDown(NodeName, by: RunID, for: Milliseconds, unlessRecoveredAfter: Instant)
        case vote(RunID, Gate)
        case calm
        case inspect
        /// Work in the daemon's memory, which a crash loses.
        indirect case inProcess(Int, Work)
    }

    enum Work {
        case monitor(MonitorEvent)
        case wake(Instant)
        case launch(Launch)
        case accept([RunRequest])
        case write
        case deliver(Instant)
        case attempt(OutboxRow)
        case run(RunID, (Instant) -> RunEvent)
    }

    private static let troubleTime = Milliseconds.minutes(15)

    let site: Site
    let fault: Fault?
    let world: World
    var now = Instant(milliseconds: 0)
    var truth = Truth()
    var pager = Pager()
    var deadlines = Deadlines()
    /// The latest time at which the daemon has counted each node as flapping, which keeps its triggers from firing.
    var flappedAt: [NodeName: Instant] = [:]
    /// The start of each outage for which the sender has an alert.
    var alertedNodes: [NodeName: Instant] = [:]
    /// The starts of the failures whose repair asked because the node had crashed before.
    package internal(set) var relapses: [Instant] = []
    /// The start of a failure whose repair asked in the same history without an inserted restart.
    var forbiddenRepair: Instant?
    package internal(set) var violation: String?
    /// The events so far, if they are recorded.
    package private(set) var trace: [String]?
    private var random: UInt64
    /// The events to come, the next one last.
    private var queue: [(at: Instant, event: Event)] = []

    // The configuration and the store.
    var inventory: Inventory
    var settings = Site.settings
    var plans: [Plan] = []
    var configuredAt = Instant(milliseconds: 0)
    var outbox = SimulatedOutbox()
    var runs: [SimulatedRun] = []
    var alerts: [(accepted: AcceptedAlert, isAnswered: Bool)] = []
    var storedProblems: ProblemSnapshot?
    var storedNodes: StoredNodes?
    var storedConditions: [String: ConditionSnapshot] = [:]
    var freeze: Freeze?
    var holds = NodeClaims()

    // The process.
    var daemon: SimulatedProcess?
    var processCount = 0
    var stoppedAt: Instant?

    package init(seed: UInt64, of site: Site, in world: World = .plain, fault: Fault? = nil, isTraced: Bool = false) {
        (self.site, self.fault, self.random, self.trace) = (site, fault, seed, isTraced ? [] : nil)
        self.world = world
        self.inventory = world == .varied ? site.variedInventory(isRenamed: false) : site.inventory
        self.holds.adopt(self.inventory)
        self.configure()
        self.schedule(.start, after: .zero)
        self.schedule(.inspect, after: .seconds(30))
        self.schedule(.calm, after: Self.troubleTime * (self.isLong ? 2 : 1))
        for _ in 0..<(3 + self.number(below: 10)) {
            self.planTrouble(at: Milliseconds(Int64(self.number(below: Int(Self.troubleTime.count) - 200_000))))
        }
        if world == .stalled {
            self.planMassTimeout()
        } else if world != .plain {
            self.planOperations()
        }
        if world == .varied {
            self.planVariety()
        } else if world == .obscured {
            self.planObscurity()
        }
    }

    var isLong: Bool { self.world == .varied || self.world == .obscured }

    private mutating func planTrouble(at start: Milliseconds) {
        let span = self.span(upTo: self.chance(50) ? .minutes(2) : .minutes(14))
        let node = self.pick(Site.nodes)
        switch self.number(below: 20) {
        case 0...6: self.schedule(.fail(node, self.pick(Truth.Failure.usual), for: span), after: start)
        case 7, 8:
            let failure = self.pick(Truth.Failure.usual)
            for other in Site.nodes where self.chance(50) {
                self.schedule(.fail(other, failure, for: span + self.span(upTo: .minutes(1))), after: start)
            }
        case 9:
            for round in 0..<3 {
                self.schedule(.fail(node, .broken, for: .seconds(42)), after: start + Milliseconds.seconds(85) * round)
            }
        case 10, 11: self.schedule(.fire(queue: self.pick(Site.queues), for: span), after: start)
        case 12: self.schedule(.webhook, after: start)
        case 13: self.schedule(.maintain, after: start)
        case 14, 15: self.schedule(.freeze(for: span), after: start)
        case 16: self.schedule(.reload, after: start)
        default: self.schedule(.crash(for: self.span(upTo: .seconds(90))), after: start)
        }
    }

    /// Chooses the watched runbooks.
    mutating func configure() {
        let restart = (self.world == .plain ? self.site.restart : self.site.holdingRestart)[
            self.pick([0, 0, 0, 1, 1, 2])
        ]
        self.plans =
            [self.site.drain, self.site.promote] + [restart, self.site.report].filter { _ in self.chance(90) }
        if self.world == .varied {
            self.configureVariety()
        } else if self.world == .obscured {
            self.plans = self.plans.filter { $0.runbook != "restart" } + [self.site.restartOnEvidence]
        } else if self.world == .stalled {
            self.plans = self.plans.filter { $0.runbook != "restart" } + [self.site.restartWhenHung]
        }
        self.configuredAt = self.now
    }

    /// Runs until all is quiet or a check fails.
    package mutating func run() {
        while self.violation == nil, let next = self.queue.popLast() {
            self.now = next.at
            self.handle(next.event)
            if case .inspect = next.event {
                self.inspect()
                if self.truth.isCalm, self.isSettled {
                    return
                }
                if self.now > Instant(milliseconds: 0) + Self.troubleTime * (self.isLong ? 6 : 3) {
                    self.violation = self.violation ?? self.leftovers
                }
                self.schedule(.inspect, after: .seconds(30))
            }
        }
    }

    private mutating func handle(_ event: Event) {
        switch event {
        case .fail(let node, let failure, let span):
            if !self.truth.isCalm, self.truth.fail(node, failure, at: self.now) {
                self.note("\(node) is \(failure)")
                self.alertOfOutage(of: node)
                self.schedule(.recover(node, since: self.now), after: span)
            }
        case .recover(let node, let since): if self.truth.failedSince(node) == since { self.recover(node) }
        case .fire(let queue, let span):
            if self.truth.firing[queue] == nil {
                self.truth.firing[queue] = self.now
                self.schedule(.send(queue: queue, since: self.now), after: .zero)
                self.schedule(.endAlert(queue: queue, since: self.now), after: span)
            }
        case .endAlert(let queue, let since): if self.truth.firing[queue] == since { self.endAlert(queue) }
        case .send(let queue, let since): self.sendAlert(for: queue, since: since)
        case .awaitAnswer(let queue, let since, let process):
            if self.daemon == nil || process != self.processCount {
                self.sendAlert(for: queue, since: since)
            }
        case .blind(let node, let isBlind): self.setBlindness(of: node, isBlind)
        case .webhook: self.sendWebhook()
        case .maintain: self.requestMaintenance()
        case .operate(let operation): self.operate(operation)
        case .freeze(let span):
            if self.freeze == nil {
                self.setFreeze(Freeze(by: "ada", because: "change", since: self.now))
                self.schedule(.unfreeze, after: span)
            }
        case .unfreeze: self.setFreeze(nil)
        case .reload: self.reload()
        case .rename: self.rename()
        case .crash(let span): self.crash(for: span)
        case .start: self.startDaemon()
        case .endCommand(let run, let action): self.endCommand(action, of: run)
        case .goDown(let node, let run, let span, let moment): self.takeDown(node, by: run, for: span, sentAt: moment)
        case .vote(let run, let gate): self.vote(at: gate, of: run)
        case .calm:
            self.truth.isCalm = true
            self.truth.blindSince = [:]
            if self.world == .varied {
                self.plans.removeAll(where: self.site.jobs.contains)
                self.reconfigure()
            }
            self.setFreeze(nil)
            for node in Site.nodes {
                self.recover(node)
            }
            for queue in Site.queues {
                self.endAlert(queue)
            }
        case .inspect: break
        case .inProcess(let process, let work):
            if process == self.processCount, self.daemon != nil { self.perform(work) }
        }
    }

    mutating func recover(_ node: NodeName) {
        if self.truth.recover(node, at: self.now) {
            self.note("\(node) recovers")
            if let since = self.alertedNodes.removeValue(forKey: node) {
                self.schedule(.send(queue: node.text, since: since), after: .seconds(10))
            }
            for run in self.runs {
                run.stoppedNodes.remove(node)
            }
        }
    }

    mutating func endAlert(_ queue: String) {
        if let since = self.truth.firing.removeValue(forKey: queue) {
            self.note("the alert for \(queue) ends")
            self.truth.endedAt[queue] = self.now
            self.schedule(.send(queue: queue, since: since), after: .seconds(1))
        }
    }

    // MARK: Time and chance

    mutating func schedule(_ event: Event, after span: Milliseconds) {
        let moment = self.now + span
        self.queue.insert((moment, event), at: (self.queue.lastIndex { $0.at > moment } ?? -1) + 1)
    }

    mutating func schedule(work: Work, after span: Milliseconds = .zero) {
        self.schedule(.inProcess(self.processCount, work), after: span)
    }

    mutating func note(_ text: @autoclosure () -> String) {
        let moment = self.now.milliseconds
        self.trace?.append("\(moment / 1_000).\(moment % 1_000 / 100)s \(text())")
    }

    /// The next number of SplitMix64.
    mutating func number(below limit: Int) -> Int {
        self.random &+= 0x9E37_79B9_7F4A_7C15
        var mixed = (self.random ^ self.random >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return Int((mixed ^ mixed >> 31) % UInt64(limit))
    }

    mutating func chance(_ percent: Int) -> Bool { self.number(below: 100) < percent }

    mutating func pick<Value>(_ values: [Value]) -> Value { values[self.number(below: values.count)] }

    mutating func span(upTo limit: Milliseconds) -> Milliseconds {
        Milliseconds(Int64(1 + self.number(below: Int(limit.count))))
    }
}
