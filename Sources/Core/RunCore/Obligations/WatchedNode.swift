// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// A node on a machine that a run may take down: what its monitors have shown, and whether it must serve again.
///
/// ```
///     untouched ──takedown──▶ postponed ──reversed──▶ awaited ◀──seen down──▶ back
///                                 │                      ├── its time is up ──▶ overdue
///                                 ▼                      ├── a voter that never went down ──▶ unconfirmed
///                             unreversed                 └── not seen serving beforehand ──▶ excused
/// ```
struct WatchedNode: Hashable, Sendable {
    enum State: Hashable, Sendable {
        case untouched
        /// A stop, a fence or a drain of the run may keep it from serving.
        case postponed
        /// The run should have started or returned it, and has not.
        case unreversed
        /// Its command has failed. It is awaited only if the run goes on.
        case unchecked
        case awaited
        case back
        case overdue
        case unconfirmed
        /// Nothing waits for it, because it was down beforehand, or its monitors had no result then and have none now.
        case excused
        /// It has no monitor, or an operator has overruled its monitors.
        case unverifiable
    }

    /// The process that a restart may have left running, because the command can return early.
    struct OldProcess: Hashable, Sendable {
        /// The time after which it is taken to be gone.
        var settledAt: Instant
        /// Whether it was serving, so that an outage shows its end.
        let isVisible: Bool
    }

    struct Takedown: Hashable, Sendable {
        var step = StepKey("retry")
        /// The node that the command was for, or `nil` if the earlier run of a retry sent it.
        var node: NodeName?
        /// The first round after the command was sent.
        var round = 0
        /// Whether the command had only a suspected effect.
        var isSuspected = false
    }

    /// A stop, a fence or a drain that can keep a node from serving.
    enum Absence: Hashable, Sendable {
        case onMachine(NodeName, StepKey)
        case fullStop
    }

    /// The shortest time that a node gets to come back; a longer `timeout` of its step applies instead.
    static let patience = Milliseconds.minutes(5)
    /// The time for which a command that returns early may leave the old process running.
    static let settlingTime = Milliseconds.seconds(15)
    /// The interval of a monitor if the configuration gives none.
    private static let defaultInterval = Milliseconds.seconds(10)

    let name: NodeName
    /// Nodes without a role count as one role.
    let roles: Set<String>
    /// The nodes of its machine, with itself.
    let machine: [NodeName]
    /// The shortest interval of its monitors, or `nil` if it has none.
    let interval: Milliseconds?
    let isVoter: Bool
    let isBroker: Bool
    private let hasKafkaMonitor: Bool

    /// Its health before the run's changes, or `nil` until it is probed.
    ///
    /// It becomes `serving` once it is seen to serve.
    var before: ProbeReport.Health?
    private(set) var health = ProbeReport.Health.unknown
    private(set) var checkedAt = Instant(milliseconds: 0)
    private(set) var checkedRound = 0
    /// Whether every probe of the run has found it serving.
    private(set) var hasAlwaysServed = true
    /// The absences in spite of which it was serving before a takedown, and which therefore postpone nothing.
    var servesDespite: Set<Absence> = []

    var state = State.untouched
    /// The last takedown or drain on its machine.
    var takedown = Takedown()
    /// The first round that was sent after the last command, and so can show it back.
    private(set) var firstRound = 0
    private(set) var since = Instant(milliseconds: 0)
    var deadline = Instant(milliseconds: 0)
    var oldProcess: OldProcess?
    /// Whether it is a broker that has been down, and whose replicas have not been seen in sync since.
    var mustCatchUp = false
    /// Whether the author's `verify` or `wait` has passed since its start.
    var hasPassedCheck = false
    var problem = ""

    init(_ node: Node, machine: [NodeName], in binding: RunBinding) {
        (self.name, self.machine) = (node.name, machine)
        self.roles = node.roles.isEmpty ? [""] : Set(node.roles)
        self.interval = node.allMonitors.map { $0.every ?? binding.monitorInterval ?? Self.defaultInterval }.min()
        self.isVoter = !binding.inventory.quorums(of: node).isEmpty
        self.isBroker = node.has(.kafkaBroker)
        self.hasKafkaMonitor = node.allMonitors.contains { if case .kafka = $0.probe { true } else { false } }
    }

    var isMonitored: Bool { self.interval != nil }

    /// Whether it must serve now, and has not been seen to.
    var isMissing: Bool {
        switch self.state {
        case .unreversed, .unchecked, .awaited, .overdue, .unconfirmed: true
        case .untouched, .postponed, .back, .excused, .unverifiable: false
        }
    }

    /// Whether the probes cannot decide that it is back, but an operator can.
    var isQuestion: Bool {
        self.state == .unconfirmed || self.state == .overdue && self.hasPassedCheck
    }

    mutating func postpone(from round: Int) {
        (self.state, self.firstRound) = (.postponed, round)
    }

    /// Takes it to be serving until a probe from this round on shows otherwise.
    mutating func presumeServing(from round: Int) {
        (self.state, self.firstRound) = (.back, round)
    }

    /// Begins to wait for it, unless it is excused.
    mutating func expect(within time: Milliseconds, from round: Int, at now: Instant) {
        self.deadline = self.state == .awaited ? max(self.deadline, now + time) : now + time
        (self.firstRound, self.since, self.problem) = (round, now, "it has not been probed yet")
        switch self.before {
        case nil: self.state = .unverifiable
        case .down: self.state = .excused
        case .serving, .unknown: self.state = .awaited
        }
    }

    /// Gives it at least this much more time, if it has not been seen back.
    mutating func extendWait(by time: Milliseconds, at now: Instant) {
        if self.state == .awaited || self.state == .overdue || self.state == .unchecked {
            (self.state, self.deadline) = (.awaited, max(self.deadline, now + time))
        }
    }

    /// Takes the result of its monitors, and returns whether its replicas must be read next.
    mutating func see(_ report: ProbeReport, in round: Int, isChanging: Bool, at now: Instant) -> Bool {
        (self.health, self.checkedAt, self.checkedRound) = (report.health, now, round)
        self.hasAlwaysServed = self.hasAlwaysServed && self.health == .serving
        defer { self.before = self.health == .serving ? .serving : self.before ?? self.health }
        // A probe that got no answer does not show that the process has ended.
        if self.health == .down, self.oldProcess?.isVisible == true {
            self.oldProcess = nil
        }
        guard !isChanging, round >= self.firstRound,
            [.awaited, .back, .overdue, .unconfirmed, .excused].contains(self.state)
        else {
            return false
        }
        switch (self.before, self.health) {
        case (.down, .serving): self.state = .untouched
        case (.down, _), (.unknown, .unknown): self.state = .excused
        case (_, .serving): return self.seeServing(at: now)
        case (_, .down), (_, .unknown):
            (self.before, self.mustCatchUp) = (.serving, self.mustCatchUp || self.isBroker && self.health == .down)
            if self.state != .awaited, self.state != .overdue {
                self.hasPassedCheck = false
                self.expect(within: Self.patience, from: round, at: now)
            }
            let problem = report.facts["problem"]?.text ?? ""
            self.keepWaiting(because: problem.isEmpty ? "it is not serving" : problem, at: now)
        }
        return false
    }

    private mutating func seeServing(at now: Instant) -> Bool {
        if let old = self.oldProcess, now < old.settledAt {
            (self.state, self.problem) = (.awaited, "the old process may still be serving")
        } else if self.oldProcess?.isVisible == true, self.isVoter || self.isBroker, !self.hasPassedCheck {
            self.state = .unconfirmed
        } else if self.mustCatchUp {
            return true
        } else {
            (self.state, self.oldProcess) = (.back, nil)
        }
        return false
    }

    mutating func see(replicas report: ProbeReport, at now: Instant) {
        switch (report.health, report.facts["lagging_replicas"]) {
        case (.serving, .int(0)): self.catchUp(as: .back)
        case (.serving, .int(let count)): self.keepWaiting(because: "replicas out of sync: \(count)", at: now)
        case (.down, _) where report.facts["cluster_id"] != nil:
            self.keepWaiting(because: "the cluster does not list it", at: now)
        // Without a kafka monitor, the configuration may lack the credentials to read its replicas.
        case _ where !self.hasKafkaMonitor && self.hasPassedCheck: self.catchUp(as: .back)
        case _ where !self.hasKafkaMonitor && now >= self.deadline: self.catchUp(as: .unverifiable)
        default: self.keepWaiting(because: "its replicas cannot be read", at: now)
        }
    }

    private mutating func catchUp(as state: State) {
        (self.state, self.mustCatchUp, self.oldProcess) = (state, false, nil)
    }

    private mutating func keepWaiting(because problem: String, at now: Instant) {
        self.problem = String(problem.prefix(200))
        self.state = now < self.deadline ? .awaited : .overdue
    }

    /// Describes why it is missing.
    func complaint(at now: Instant) -> String {
        switch self.state {
        case .unreversed: "\(self.name) is still out of service, because \(self.problem)"
        case .unconfirmed:
            "\(self.name) served without a break after the restart, so the old process may still be about to stop"
        default:
            "\(self.name) was not seen back within \(now.elapsed(since: self.since).rounded) (\(self.problem))"
                + (self.hasPassedCheck ? ", although the runbook's own check passed" : "")
        }
    }
}
