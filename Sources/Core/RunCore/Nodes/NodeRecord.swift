// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Everything that a run knows about one node: its health, its absences, and the work done on it.
///
/// Its ``state`` says whether it must serve again:
///
/// ```
///     untouched ──takedown──▶ postponed ──reversed──▶ awaited ◀──seen down──▶ back
///                                 │                      ├── its time is up ──▶ overdue
///                                 ▼                      ├── a voter that never went down ──▶ unconfirmed
///                             unreversed                 └── not seen serving beforehand ──▶ excused
/// ```
struct NodeRecord: Hashable, Sendable {
    enum State: Hashable, Sendable {
        case untouched
        /// An absence on its machine, or a full stop, may keep it from serving.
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

    /// Its health before the run's changes.
    enum Baseline: Hashable, Sendable {
        case notProbed
        case serving
        /// One probe has failed at this time, which excuses nothing.
        case failedOnce(at: Instant)
        case down
        /// Its monitors had no result.
        case unknown
    }

    /// The process that a restart may have left running, because the command can return early.
    enum OldProcess: Hashable, Sendable {
        case gone
        /// It was serving, so that an outage shows its end. It is taken to be gone after this time.
        case visible(until: Instant)
        case hidden(until: Instant)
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

    /// A reason for which a node may not serve.
    enum Obstacle: Hashable, Sendable {
        case absence(of: NodeName, StepKey)
        case fullStop
    }

    /// The shortest time that a node gets to come back; a longer `timeout` of its step applies instead.
    static let patience = Milliseconds.minutes(5)
    /// The time for which a command that returns early may leave the old process running.
    static let settlingTime = Milliseconds.seconds(15)
    /// The interval of a monitor if the configuration gives none.
    private static let defaultInterval = Milliseconds.seconds(10)

    let name: NodeName
    /// Its takedowns and drains that the run has not seen reversed, oldest first; the run holds it while there is one.
    var absences: [Absence] = []
    /// Set while a delayed change must find it still stopped.
    var stopCheck: Premise?
    /// `nil` until a step has been about it.
    var work: Work?

    /// The nodes of its machine, with itself; empty until it is watched, and until then the fields below are unused.
    private(set) var machine: [NodeName] = []
    /// Nodes without a role count as one role.
    private(set) var roles: Set<String> = []
    /// The shortest interval of its monitors, or `nil` if it has none.
    private(set) var interval: Milliseconds?
    private(set) var isVoter = false
    private(set) var isBroker = false
    private(set) var hasKafkaMonitor = false
    /// Whether one failed probe shows it down, because the run's trigger has seen that too or the rules are older.
    private(set) var isKnownToFail = false
    /// Whether a step's probe has found it down and no later one up, which is the first of two probes.
    var hasFailedStepProbe = false
    /// The words before a problem that its monitors report.
    private(set) var problemLead = ""

    /// It becomes `serving` as soon as the node is seen to serve, and then stays so.
    var before = Baseline.notProbed
    /// The latest verdict of its monitors, with the time and the round of that probe.
    var health = ProbeReport.Health.unknown
    var checkedAt = Instant(milliseconds: 0)
    var checkedRound = 0
    var hasAlwaysServed = true
    /// The obstacles in spite of which it was seen serving, and which therefore postpone nothing.
    var servesDespite: Set<Obstacle> = []

    var state = State.untouched
    /// The last takedown or drain on its machine.
    var takedown = Takedown()
    /// Set while a takedown is in progress, to the first round after it was sent; no probe changes `state` meanwhile.
    var changingSince: Int?
    /// The first round that was sent after the last command; an earlier one cannot show it back.
    var firstRound = 0
    /// The start and the end of the wait for it; while it is postponed, the end of a wait for an undeclared start.
    var since = Instant(milliseconds: 0)
    var deadline = Instant(milliseconds: 0)
    var oldProcess = OldProcess.gone
    /// Whether it is a broker that has been down, and whose replicas have not been seen in sync since.
    var mustCatchUp = false
    /// Whether the author's `verify` or `wait` has passed since its start.
    var hasPassedCheck = false
    /// The reason that it is missing.
    var problem = ""
    /// The plain changes since it was seen out of service, which may have brought it back; any takedown clears them.
    var possibleReversal: Set<StateID> = []
    /// Whether it has served while drained, so that its monitors cannot show a return.
    var hidesDrain = false
    var loss = Loss()

    init(_ name: NodeName) {
        self.name = name
    }

    mutating func watch(_ node: Node, machine: [NodeName], in binding: RunBinding) {
        (self.machine, self.roles) = (machine, node.roles.isEmpty ? [""] : Set(node.roles))
        self.interval = node.allMonitors.map { $0.every ?? binding.monitorInterval ?? Self.defaultInterval }.min()
        (self.isVoter, self.isBroker) = (!binding.inventory.quorums(of: node).isEmpty, node.has(.kafkaBroker))
        self.hasKafkaMonitor = node.allMonitors.contains { if case .kafka = $0.probe { true } else { false } }
        self.isKnownToFail = binding.triggerFacts?[node.name.text]?["serving"] == .bool(false)
        // The merged problem of several monitors names them.
        self.problemLead = node.allMonitors.count == 1 ? "monitor \(node.allMonitors[0].title): " : "monitor "
    }

    var isWatched: Bool { !self.machine.isEmpty }
    var isMonitored: Bool { self.interval != nil }
    var isHeld: Bool { !self.absences.isEmpty }
    var stops: [Absence] { self.absences.filter { $0.kind == .stop } }
    var drains: [Absence] { self.absences.filter { $0.kind == .drain } }

    var hasFailedOnce: Bool {
        if case .failedOnce = self.before { true } else { false }
    }

    /// Whether the run has it down and has not tried to start it.
    var isKeptDown: Bool {
        self.absences.contains { $0.kind == .stop && $0.state == .certain }
    }

    /// Whether it must serve now, and has not been seen to.
    var isMissing: Bool {
        switch self.state {
        case .unreversed, .unchecked, .awaited, .overdue, .unconfirmed: true
        case .untouched, .postponed, .back, .excused, .unverifiable: false
        }
    }

    /// Whether it has had a takedown, and has not been seen serving since.
    var isOpen: Bool { self.isMissing || self.state == .excused }

    /// Whether the probes cannot decide that it is back, but an operator can.
    var isQuestion: Bool {
        self.state == .unconfirmed || self.state == .overdue && (self.hasPassedCheck || self.isBystander)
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
