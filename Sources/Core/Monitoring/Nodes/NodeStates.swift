// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// The records of all nodes of one monitor, with indexes that keep an event from searching them.
struct NodeStates: Hashable, Sendable {
    /// The indexes, each of which follows from the records.
    enum Group: Int, CaseIterable {
        /// The nodes with planned work, which may be in its grace period.
        case underWork
        case held
        case leftDown
        case flapping
        case blind
        case withFinding
        case unreachableUnderWork
        case hung
        /// The hung nodes, and the unreachable ones whose hang is ending or is being confirmed after a restart.
        case inHang
        /// The nodes whose record is not plain.
        case stored

        fileprivate func includes(_ record: NodeState) -> Bool {
            switch self {
            case .underWork: !record.stored.work.isEmpty
            case .held: record.hold != nil
            case .leftDown: record.leftDownBy != nil
            case .flapping: record.stored.isFlapping
            case .blind: !record.stored.blindness.isEmpty
            case .withFinding: record.finding != nil
            case .unreachableUnderWork: record.state == .unreachable && !record.stored.work.isEmpty
            case .hung: record.health.isHung
            case .inHang: record.health.isHung || record.health.isInHang && record.state == .unreachable
            case .stored: !record.stored.isPlain
            }
        }
    }

    /// The effect of a probe result on its node.
    struct Transition {
        /// The new health, if it has changed.
        var change: HealthModel.Health?
        var hasBegunFlapping = false
        /// Whether anything has changed that can open, close or excuse a problem.
        var isSignificant = false
    }

    /// The monitor for which `init --kafka` guesses an SSH login, which a site may never complete.
    private static let diskMonitor = "disk"

    private var inventory: Inventory
    private var settings: MonitorSettings
    /// One for each node of the inventory, in its order.
    private var records: [NodeState] = []
    private var places: [NodeName: Int] = [:]
    /// The voters of each quorum.
    private var quorums: [[NodeName]] = []
    private var groups: [Set<NodeName>] = []
    /// The number of monitored nodes in each state.
    private var counts: [Int] = []
    /// The nodes whose lapsed holds the store may forget.
    private var recovered: Set<NodeName> = []
    /// Whether ``diskMonitor`` has ever reached a broker; until then, missing SSH files do not make it blind.
    private var hasBrokerLogin = false
    private var hasUnstoredChanges = false
    private var nextStoring = Instant(milliseconds: 0)

    init(_ inventory: Inventory, _ settings: MonitorSettings) {
        (self.inventory, self.settings) = (inventory, settings)
        self.rebuild(from: [:], identities: [:])
    }

    // MARK: Reading

    /// Returns a node's record; a name outside the inventory has that of a node which was never probed.
    subscript(node: NodeName) -> NodeState {
        guard let place = self.places[node] else {
            return NodeState()
        }
        return self.records[place]
    }

    func state(of node: NodeName) -> HealthModel.State {
        guard let place = self.places[node] else {
            return .unprobed
        }
        return self.records[place].state
    }

    func all(_ group: Group) -> Set<NodeName> {
        self.groups[group.rawValue]
    }

    func count(_ state: HealthModel.State) -> Int {
        self.counts[state.rawValue]
    }

    /// The unreachable and the monitored nodes, without the unreachable ones that planned work explains.
    var reachability: (unseen: Int, all: Int) {
        let explained = self.all(.unreachableUnderWork).count
        return (self.count(.unreachable) - explained, self.counts.reduce(0, +) - explained)
    }

    /// Describes why our own connectivity is suspect, or returns `nil` if it is not.
    var connectivityProblem: String? {
        let (unseen, all) = self.reachability
        guard Rules.Connectivity.isSuspect((unseen, all)) else {
            return nil
        }
        return self.massHang.map { "\($0); a service that they share may be the cause" }
            ?? "\(unseen) of \(all) nodes are unreachable; Selfheal's own network connection may be the cause"
    }

    /// Counts the nodes that do not answer, if they are a majority only with the hung ones, which our network does reach.
    var massHang: String? {
        let (unseen, all) = self.reachability
        guard Rules.Connectivity.isSuspect((unseen, all)),
            case let hung = self.all(.inHang).subtracting(self.all(.unreachableUnderWork)).count,
            !Rules.Connectivity.isSuspect((unseen - hung, all))
        else {
            return nil
        }
        return "\(unseen) of \(all) nodes are \(hung < unseen ? "hung or unreachable" : "hung")"
    }

    /// Describes a node's flapping.
    func flappingText(of node: NodeName) -> String {
        "\(node) is flapping: its health changed more than \(self.settings.flapChanges.counted("time")) within \(self.settings.flapWindow)"
    }

    /// The time at which the first flapping node counts as stable.
    var nextStable: Instant? {
        self.all(.flapping).lazy.compactMap { self[$0].stableAt(self.settings) }.min()
    }

    private var isQuorumLost: Bool {
        self.quorums.contains { voters in
            voters.count { !self.state(of: $0).isOutage } < Inventory.quorum(voters: voters.count)
        }
    }

    // MARK: Probe results

    /// Records the result of a monitor of health; `merged` has those of the node's other monitors too.
    mutating func see(
        health facts: [String: Fact],
        merged: [String: Fact],
        of node: NodeName,
        by monitor: String,
        at moment: Instant
    ) -> Transition {
        var transition = Transition()
        var (isUnknown, isBack) = (false, false)
        transition.isSignificant = self.update(node) { record, settings in
            let (wasFlapping, wasLeftDown) = (record.stored.isFlapping, record.leftDownBy != nil)
            transition.change = record.see(health: facts, merged: merged, by: monitor, at: moment, settings)
            transition.hasBegunFlapping = record.stored.isFlapping && !wasFlapping
            isBack = wasLeftDown && record.leftDownBy == nil
            if record.health.state(by: monitor).health == .unknown {
                isUnknown = record.state != .unreachable && HealthModel.health(in: facts) == .unknown
            } else if !record.stored.blindness.isEmpty || record.hasBlindMonitor {
                record.endBlindness(of: monitor, as: .clear)
            }
        }
        if isBack {
            self.recovered.insert(node)
        }
        if isUnknown, self.see(ProbeFailure(facts), of: node, by: monitor, at: moment) {
            transition.isSignificant = true
        }
        return transition
    }

    /// Records the result of a monitor of symptoms, and returns whether that is significant.
    mutating func see(
        symptoms facts: [String: Fact],
        of node: NodeName,
        by monitor: NodeMonitor,
        at moment: Instant
    ) -> Bool {
        var failure: ProbeFailure?
        let isSignificant = self.update(node) { failure = $0.see(symptoms: facts, by: monitor, $1) }
        let isGuessed =
            !self.hasBrokerLogin && monitor.name == Self.diskMonitor && self.inventory[node]?.has(.kafkaBroker) == true
        if isGuessed, failure.map({ $0.kind.isAnswer && $0.kind != .unconfigured }) != false {
            (self.hasBrokerLogin, self.hasUnstoredChanges) = (true, true)
        }
        guard let failure else {
            return isSignificant
        }
        guard failure.kind != .notOffered, !(isGuessed && failure.kind == .unconfigured) else {
            return self.update(node) { record, _ in record.endBlindness(of: monitor.name, as: .notOffered) }
        }
        return self.see(failure, of: node, by: monitor.name, at: moment)
    }

    private mutating func see(
        _ failure: ProbeFailure,
        of name: NodeName,
        by monitor: String,
        at moment: Instant
    ) -> Bool {
        guard let node = self.inventory[name], let monitor = node.scheduledMonitors.first(where: { $0.name == monitor })
        else {
            return false
        }
        let isQuorumLost = (node.isKafkaServer || !self.inventory.quorums(of: node).isEmpty) && self.isQuorumLost
        return self.update(name) { $0.see(failure, by: monitor, of: node, isQuorumLost: isQuorumLost, at: moment, $1) }
    }

    mutating func see(service facts: [String: Fact], of node: NodeName, at moment: Instant) {
        self.update(node) { record, settings in record.see(service: facts, at: moment, settings) }
    }

    /// Returns whether to ask the node's service manager now.
    mutating func beginInspection(of node: NodeName, every interval: Milliseconds, at moment: Instant) -> Bool {
        var isDue = false
        self.update(node) { record, _ in isDue = record.beginInspection(every: interval, at: moment) }
        return isDue
    }

    /// Changes a record and the indexes, and returns whether its state or its stored part has changed.
    @discardableResult
    private mutating func update(_ node: NodeName, _ change: (inout NodeState, MonitorSettings) -> Void) -> Bool {
        guard let place = self.places[node] else {
            return false
        }
        // A copy of the whole record would make each result allocate.
        let (state, stored) = (self.records[place].state, self.records[place].stored)
        let texts = (self.records[place].finding, self.records[place].leftDownBy)
        let hang = (self.records[place].health.isHung, self.records[place].health.isInHang)
        change(&self.records[place], self.settings)
        let record = self.records[place]
        let isSignificant =
            record.state != state || record.stored != stored || (record.health.isHung, record.health.isInHang) != hang
        if isSignificant || (record.finding, record.leftDownBy) != texts {
            self.counts[state.rawValue] -= 1
            self.counts[record.state.rawValue] += 1
            self.index(record, of: node)
            if record.stored != stored, !(record.stored.isPlain && stored.isPlain) {
                self.hasUnstoredChanges = true
            }
        }
        return isSignificant
    }

    private mutating func index(_ record: NodeState, of node: NodeName) {
        for group in Group.allCases {
            if group.includes(record) {
                self.groups[group.rawValue].insert(node)
            } else {
                self.groups[group.rawValue].remove(node)
            }
        }
    }

    // MARK: Planned work and the clock

    /// Applies the holds and the open window, and returns the time at which a hold or a grace period next ends.
    mutating func plan(_ holds: [Hold], window: String?, at moment: Instant) -> Instant? {
        var (active, lapsed): ([NodeName: [PlannedWork]], [NodeName: Hold]) = ([:], [:])
        var next = Soonest()
        for hold in holds.filter({ $0.run == nil }) + holds.filter({ $0.run != nil }) {
            let isActive = hold.isActive(at: moment)
            next.add(isActive ? hold.until : hold.endOfExcuse(after: moment))
            for node in hold.nodes {
                if isActive {
                    active[node, default: []].append(PlannedWork(hold, on: node, at: moment))
                } else if hold.run == nil, self.inventory[node]?.allMonitors.isEmpty == true {
                    // Nothing shows that it is down.
                    self.recovered.insert(node)
                } else if !self.recovered.contains(node) {
                    lapsed[node] = hold
                }
            }
        }
        self.recovered.subtract(active.keys)
        if let window {
            for node in self.places.keys {
                active[node, default: []].append(PlannedWork(window: window))
            }
        }
        for name in self.all(.underWork).union(self.all(.leftDown)).union(active.keys).union(lapsed.keys) {
            guard let node = self.inventory[name] else { continue }
            self.update(name) { record, settings in
                record.plan(
                    active[name, default: []],
                    lapse: lapsed[name].map { LapsedHold($0, on: name, at: moment) },
                    on: node,
                    at: moment,
                    settings
                )
                next.add(record.stored.work.compactMap(\.graceEnd).min())
            }
        }
        return next.moment
    }

    /// Returns the nodes that have been seen up since their holds lapsed, once.
    mutating func takeRecovered() -> [NodeName] {
        defer { self.recovered = [] }
        return self.recovered.sorted()
    }

    /// Ends the flapping of the nodes that have not changed for half of the window, and returns them.
    mutating func endFlapping(at moment: Instant) -> [NodeName] {
        let stable = self.all(.flapping).filter { self[$0].stableAt(self.settings).map { moment < $0 } != true }
            .sorted()
        for node in stable {
            self.update(node) { record, _ in record.endFlapping() }
        }
        return stable
    }

    // MARK: The configuration and the store

    mutating func adjust(to inventory: Inventory, _ settings: MonitorSettings) {
        let gone = self.inventory.nodes.filter { inventory[$0.name] == nil }
        let records = self.places.mapValues { self.records[$0] }
        (self.inventory, self.settings) = (inventory, settings)
        self.hasUnstoredChanges = self.hasUnstoredChanges || !self.all(.stored).isEmpty
        self.rebuild(from: records, identities: Dictionary(gone.map { ($0.identity, $0.name) }) { $1 })
    }

    /// Continues with the records of a previous daemon.
    mutating func restore(_ snapshot: StoredNodes) {
        let gone = snapshot.entries.filter { self.inventory[$0.name] == nil }
        self.hasUnstoredChanges = !snapshot.entries.isEmpty
        self.hasBrokerLogin = snapshot.hasBrokerLogin
        self.rebuild(
            from: Dictionary(snapshot.entries.map { ($0.name, NodeState($0.record)) }) { $1 },
            identities: Dictionary(gone.map { ($0.identity, $0.name) }) { $1 }
        )
    }

    /// Gives each node its record; one with the identity of a name that is gone has been renamed.
    private mutating func rebuild(from known: [NodeName: NodeState], identities: [String: NodeName]) {
        var known = known
        for (identity, nodes) in Dictionary(grouping: identities.isEmpty ? [] : self.inventory.nodes, by: \.identity) {
            if nodes.count == 1, known[nodes[0].name] == nil, let record = identities[identity].flatMap({ known[$0] }) {
                known[nodes[0].name] = NodeState(record.stored)
            }
        }
        (self.records, self.places) = ([], [:])
        self.groups = Group.allCases.map { _ in [] }
        self.counts = HealthModel.State.allCases.map { _ in 0 }
        for node in self.inventory.nodes {
            var record = known[node.name, default: NodeState()]
            record.adjust(to: node)
            self.places[node.name] = self.records.count
            self.records.append(record)
            self.counts[record.state.rawValue] += node.allMonitors.isEmpty ? 0 : 1
            self.index(record, of: node.name)
        }
        self.quorums = Set(self.inventory.nodes.flatMap(self.inventory.quorums)).sorted { $0.name < $1.name }
            .map { self.inventory.voters(of: $0).map(\.name) }
    }

    /// Returns the records to store if they have changed; the more there are, the longer is the pause between two writes.
    mutating func takeSnapshot(at moment: Instant) -> StoredNodes? {
        guard self.hasUnstoredChanges, self.nextStoring <= moment else {
            return nil
        }
        var snapshot = StoredNodes(
            self.all(.stored).compactMap { name in self.inventory[name].map { ($0, self[name].stored) } }
        )
        snapshot.hasBrokerLogin = self.hasBrokerLogin
        self.hasUnstoredChanges = false
        self.nextStoring = moment + Milliseconds(5) * snapshot.entries.count
        return snapshot
    }
}
