// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// One probe of a node by one of its monitors.
struct HealthCheck: Hashable, Sendable {
    let node: NodeName
    let monitor: String
}

/// Schedules the probes of all nodes and monitors.
///
/// The first probes are spread over one interval, so later ones stay spread and the nodes are never all probed at once.
/// A probe is not repeated while it is in flight. At most `width` probes are in flight, and further due probes wait.
struct ProbeScheduler: Hashable, Sendable {
    /// A node's index and the numbers of its probes.
    private struct Entry: Hashable, Sendable {
        /// `nil` if the node's health is not monitored.
        let place: Int?
        var healthChecks: [Int] = []
    }

    let nodes: [NodeName]
    private let entries: [NodeName: Entry]
    private let healthChecks: [HealthCheck]
    private let width: Int
    /// The period over which the first probes are spread.
    private let spread: Milliseconds
    /// One lane for each distinct interval, shortest first.
    private var lanes: [Lane]
    /// Whether each probe is in flight, by probe number.
    private var isInFlight: [Bool]
    private var inProgress = 0
    /// The probes to run ahead of schedule, or `nil` if none were requested.
    private var expedited: [Int]?
    /// The extra probes of single nodes, each at most once.
    private var extra: [Int] = []
    /// The extra probes whose results have not arrived yet.
    private var awaited: Set<Int> = []
    private var outdated = OutdatedProbes()
    private var followUps = FollowUpProbes()

    init(_ inventory: Inventory, _ settings: MonitorSettings) {
        var healthChecks: [HealthCheck] = []
        var paces: [Milliseconds: [Int]] = [:]
        var nodes: [NodeName] = []
        var entries: [NodeName: Entry] = [:]
        for node in inventory.nodes where !node.scheduledMonitors.isEmpty {
            var entry = Entry(place: node.allMonitors.isEmpty ? nil : nodes.count)
            for monitor in node.scheduledMonitors {
                entry.healthChecks.append(healthChecks.count)
                paces[settings.interval(of: monitor), default: []].append(healthChecks.count)
                healthChecks.append(HealthCheck(node: node.name, monitor: monitor.name))
            }
            nodes += entry.place == nil ? [] : [node.name]
            entries[node.name] = entry
        }
        self.nodes = nodes
        self.entries = entries
        self.healthChecks = healthChecks
        self.isInFlight = Array(repeating: false, count: healthChecks.count)
        self.width = settings.width
        self.spread = settings.every
        self.lanes = paces.sorted { $0.key < $1.key }.map { Lane(healthChecks: $0.value, every: $0.key) }
    }

    /// Returns a schedule for a new inventory or new settings.
    ///
    /// Probes in flight stay in flight.
    func adjusted(to inventory: Inventory, _ settings: MonitorSettings, at moment: Instant) -> Self {
        var schedule = Self(inventory, settings)
        guard !schedule.isLike(self) else {
            return self
        }
        for (number, healthCheck) in self.healthChecks.enumerated() where self.isInFlight[number] {
            if let number = schedule.number(of: healthCheck.node, by: healthCheck.monitor) {
                schedule.isInFlight[number] = true
                schedule.inProgress += 1
            }
        }
        schedule.begin(at: moment)
        return schedule
    }

    private func isLike(_ other: Self) -> Bool {
        self.width == other.width && self.spread == other.spread && self.healthChecks == other.healthChecks
            && self.lanes.count == other.lanes.count
            && zip(self.lanes, other.lanes).allSatisfy { $0.every == $1.every && $0.healthChecks == $1.healthChecks }
    }

    mutating func begin(at moment: Instant) {
        for index in self.lanes.indices {
            self.lanes[index].begin(at: moment, over: min(self.spread, self.lanes[index].every))
        }
    }

    /// Starts the turns of the slow monitors again, for a reader that lacks their results.
    mutating func restartSlowMonitors(at moment: Instant) {
        for index in self.lanes.indices where self.lanes[index].every > self.spread {
            self.lanes[index].begin(at: moment, over: self.spread)
        }
    }

    /// Schedules one immediate extra probe of each node without a known health.
    ///
    /// The regular schedule is unchanged.
    mutating func expedite(_ nodes: NodeStates) {
        self.expedited =
            self.expedited
            ?? self.healthChecks.indices.reversed().filter { nodes.state(of: self.healthChecks[$0].node) == .unprobed }
    }

    /// Schedules one immediate extra probe of a node by each of its monitors.
    mutating func probeNow(_ node: NodeName) {
        let numbers = self.entries[node]?.healthChecks ?? []
        self.extra += numbers.filter { !self.extra.contains($0) }
        self.awaited.formUnion(numbers)
    }

    /// The nodes with an extra probe whose result has not arrived yet.
    var awaitedNodes: Set<NodeName> {
        Set(self.awaited.map { self.healthChecks[$0].node })
    }

    /// Counts a monitor's result as outdated until one arrives that cannot be a shared result from before `moment`.
    ///
    /// A slow monitor does not wait for its turn.
    mutating func outdate(_ healthCheck: HealthCheck, interval: Milliseconds, at moment: Instant) {
        guard let number = self.number(of: healthCheck.node, by: healthCheck.monitor) else {
            return
        }
        self.outdated.add(number, until: moment + min(interval, NodeMonitor.sharingLimit))
        if interval > FollowUpProbes.firstPause {
            self.followUps.begin(number, interval: interval, at: moment)
        }
    }

    /// Whether the probe that is in flight was sent out of turn after a change to its node.
    func isFollowUp(of node: NodeName, by monitor: String) -> Bool {
        self.number(of: node, by: monitor).map(self.followUps.isInFlight) ?? false
    }

    /// The probes whose latest results may be from before a change to their nodes.
    var outdatedChecks: Set<HealthCheck> {
        Set(self.outdated.numbers.map { self.healthChecks[$0] })
    }

    /// The lane that is due first.
    private var nextLane: Int? {
        var found: (index: Int, at: Instant)?
        for index in self.lanes.indices {
            if let at = self.lanes[index].wakeAt, found.map({ at < $0.at }) ?? true {
                found = (index, at)
            }
        }
        return found?.index
    }

    var wakeAt: Instant? {
        // At the concurrency limit, wait for the next result instead of a timer.
        guard self.inProgress < self.width, let turn = self.nextLane.flatMap({ self.lanes[$0].wakeAt }) else {
            return nil
        }
        return min(turn, self.followUps.wakeAt ?? turn)
    }

    private func number(of node: NodeName, by monitor: String) -> Int? {
        self.entries[node]?.healthChecks.first { self.healthChecks[$0].monitor == monitor }
    }

    /// Records that a probe has finished.
    ///
    /// - Returns: The node's index in ``nodes``, or `nil` if its health is not monitored.
    mutating func answered(_ node: NodeName, by monitor: String, isRecorded: Bool, at moment: Instant) -> Int? {
        guard let entry = self.entries[node] else {
            return nil
        }
        for number in entry.healthChecks where self.isInFlight[number] && self.healthChecks[number].monitor == monitor {
            self.isInFlight[number] = false
            self.inProgress -= 1
            self.awaited.remove(number)
            self.outdated.answered(number, isRecorded: isRecorded)
            self.followUps.answered(number, isAwaited: self.outdated.contains(number), at: moment)
        }
        return entry.place
    }

    /// Appends effects for the probes that are due.
    ///
    /// A lane that is a whole interval late does not catch up. Its probes are spread again.
    mutating func addDueProbes(to effects: inout [MonitorEffect], at moment: Instant) {
        guard self.inProgress < self.width else {
            return
        }
        for index in self.lanes.indices {
            if let late = self.lanes[index].wakeAt, late + self.lanes[index].every <= moment {
                self.lanes[index].begin(at: moment, over: self.lanes[index].every)
            }
        }
        while self.inProgress < self.width, let index = self.nextLane,
            let number = self.lanes[index].next(at: moment) ?? self.expedited?.popLast() ?? self.extra.popLast()
        {
            if !self.isInFlight[number] {
                self.send(number, to: &effects, at: moment)
            }
        }
        while self.inProgress < self.width, let number = self.followUps.takeDue(at: moment, busy: self.isInFlight) {
            self.send(number, to: &effects, at: moment)
        }
    }

    private mutating func send(_ number: Int, to effects: inout [MonitorEffect], at moment: Instant) {
        self.isInFlight[number] = true
        self.inProgress += 1
        self.outdated.sent(number, at: moment)
        effects.append(.healthCheck(self.healthChecks[number].node, by: self.healthChecks[number].monitor))
    }
}

/// The probes that share one interval.
private struct Lane: Hashable, Sendable {
    private struct Turn: Hashable, Sendable {
        let healthCheck: Int
        var at: Instant
    }

    /// The probe numbers.
    let healthChecks: [Int]
    let every: Milliseconds
    /// The turns in time order.
    ///
    /// All have the same interval, so a finished turn moves to the end.
    private var turns: [Turn] = []
    private var next = 0
    /// Probes closer together than this many milliseconds share one wake-up, because a wake-up costs as much as a
    /// probe.
    private static let granularity: Int64 = 50

    init(healthChecks: [Int], every: Milliseconds) {
        self.healthChecks = healthChecks
        self.every = every
    }

    /// Spreads the turns, starting with the probe that was next.
    ///
    /// Otherwise the last nodes would starve under overload.
    mutating func begin(at moment: Instant, over spread: Milliseconds) {
        let first = self.turns.isEmpty ? 0 : self.turns[self.next].healthCheck
        let count = max(1, self.healthChecks.count)
        let granularity =
            spread.count / Int64(count) < Self.granularity ? min(Self.granularity, max(1, spread.count)) : 1
        self.turns = self.healthChecks.indices.map { place in
            let after = spread.count * Int64(place) / Int64(count)
            return Turn(
                healthCheck: (first + place) % count,
                at: moment + Milliseconds(after / granularity * granularity)
            )
        }
        self.next = 0
    }

    var wakeAt: Instant? {
        self.turns.isEmpty ? nil : self.turns[self.next].at
    }

    /// Returns the next due probe and moves it to the end.
    mutating func next(at moment: Instant) -> Int? {
        guard let turn = self.wakeAt, turn <= moment else {
            return nil
        }
        let healthCheck = self.healthChecks[self.turns[self.next].healthCheck]
        self.turns[self.next].at = turn + self.every
        self.next = (self.next + 1) % self.turns.count
        return healthCheck
    }
}
