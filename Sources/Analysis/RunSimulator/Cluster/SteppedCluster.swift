// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary
import RunbookSource

/// The simulated cluster without its clock, in which spontaneous events happen on command.
///
/// A verifier trace is a sequence of events, which is replayed here in order. Only events that the model has scheduled
/// can be commanded.
package struct SteppedCluster: Sendable {
    package enum Cue: Hashable, Sendable {
        case hasStarted(NodeName)
        /// An election.
        ///
        /// The winner is named if any member might have the newest data.
        case election(winner: NodeName?)
        case joins(NodeName)
        case catchesUp(NodeName)
        case sessionExpires(NodeName)
        case freesDisk(NodeName)
    }

    private var clusterState: SimulatedCluster
    private var planned: [SimulatedCluster.Change] = []
    /// Whether data was lost or forked.
    package private(set) var isHarmed = false

    /// Creates a cluster from one initial state for each node, in inventory order.
    package init(
        _ inventory: Inventory,
        _ initialStates: [NodeInitialState],
        minInSyncReplicas: Int,
        plantedDefects: Set<ProbeDefect>
    ) {
        var scenario = Scenario(name: "directed", span: .wholeFile(""))
        scenario.cluster.id = inventory.clusterID
        scenario.cluster.minInSyncReplicas = minInSyncReplicas
        scenario.cluster.plantedDefects = plantedDefects
        // The cue determines when a broker makes its last registration attempt.
        scenario.durations.registration = .zero
        for (node, beginning) in zip(inventory.nodes, initialStates) {
            scenario.cluster.add(node, beginning)
            if node.cluster != inventory.home {
                scenario.cluster.attributes[node.name, default: .init()].cluster = inventory.name(
                    ofCluster: node.cluster
                )
            }
        }
        // The verifier has already decided which services affect a node.
        scenario.cluster.roles = (inventory.roles ?? []).map {
            RoleTraits(name: $0.name, service: nil, hasQuorum: $0.hasQuorum)
        }
        // One partition begins at each broker.
        let sites = Dictionary(grouping: scenario.cluster.brokers, by: \.datacenter)
        scenario.cluster.partitions = sites.values.map(\.count).max() ?? 0
        let cut = zip(inventory.nodes, initialStates).filter { $1 == .cut }.map(\.0.name)
        self.clusterState = SimulatedCluster(scenario, seed: 0, cutOff: cut)
        self.clusterState.startsHostsAtOnce = false
        for (node, beginning) in zip(inventory.nodes, initialStates) where beginning == .lost || beginning == .behind {
            if case .broker(let index) = self.clusterState.place(of: node.name) {
                self.clusterState.group.empty(index)
            }
        }
        for (node, beginning) in zip(inventory.nodes, initialStates) where beginning == .lost || beginning == .wiped {
            if case .host(let index) = self.clusterState.place(of: node.name), node.has(.kraftController) {
                self.clusterState.hosts[index].hasLostLog = true
            }
        }
        self.takeStock()
    }

    /// Sets the initial leader of the node's kind.
    ///
    /// Call it before any other event.
    package mutating func setInitialLeader(_ node: NodeName) {
        guard let place = self.clusterState.place(of: node) else {
            return
        }
        if case .member(let index) = place, let leader = self.clusterState.ensemble.leader {
            self.clusterState.ensemble.members[leader].role = .following
            self.clusterState.ensemble.members[index].role = .leading
        } else {
            self.clusterState.change(place) { $0.isPreferredController = true }
        }
    }

    package func facts(of node: NodeName, asking question: ProbeRequest.Question) -> [String: Fact] {
        self.clusterState.facts(of: node, asking: question)
    }

    package func observedFacts(of node: NodeName) -> [String: Fact] {
        var facts = self.clusterState.observedFacts(of: node)
        facts["health"] = facts["serving"].map { .string($0 == .bool(true) ? "up" : "down") }
        return facts
    }

    package func isUp(_ node: NodeName) -> Bool {
        self.phase(of: node) == .up
    }

    package func isDown(_ node: NodeName) -> Bool {
        self.phase(of: node) == .down
    }

    private func phase(of node: NodeName) -> SimulatedProcess.Phase? {
        self.clusterState.place(of: node).map { self.clusterState.process(at: $0).phase }
    }

    package mutating func inject(_ fault: Scenario.FaultKind, _ nodes: [NodeName]) {
        self.clusterState.inject(fault, nodes)
        self.takeStock()
    }

    /// Ends `cut` alone, whereas the fault `heal` also ends `isolate`.
    package mutating func reconnect(_ node: NodeName) {
        self.change(self.clusterState.place(of: node).map { [$0] } ?? []) { $0.isCut = false }
    }

    /// Ends `isolate` for all controllers.
    package mutating func joinControllers() {
        self.change(self.clusterState.controllerSeats.map(\.place)) { $0.isIsolated = false }
    }

    private mutating func change(_ places: [SimulatedCluster.Place], _ body: (inout SimulatedProcess) -> Void) {
        for place in places {
            self.clusterState.change(place, body)
        }
        self.clusterState.settle()
        self.takeStock()
    }

    /// Whether sending the action now would make writes fail.
    package func stopsWrites(_ act: Action) -> Bool {
        self.clusterState.writesStopped(by: act) != nil
    }

    /// Whether the action starts a node that could lead although it lacks committed records.
    package func discardsCommitted(_ act: Action) -> Bool {
        act.target.flatMap(self.clusterState.place).map(self.clusterState.couldDiscardCommitted) ?? false
    }

    /// Whether a shorter retention would free none of the full disks.
    package var isRetentionFutile: Bool {
        self.clusterState.isRetentionFutile
    }

    /// Whether the probe would block a thread of a broker.
    package func isHarmed(by order: ProbeRequest) -> Bool {
        var clusterState = self.clusterState
        for target in order.targets {
            clusterState.receive(order.question, at: target)
        }
        return clusterState.group.brokers.contains { $0.blockedThreads > 0 }
    }

    package mutating func complete(_ act: Action) {
        self.clusterState.complete(act)
        self.takeStock()
    }

    /// Performs a cue, and returns whether the model had scheduled it.
    package mutating func follow(_ cue: Cue) -> Bool {
        if case .hasStarted(let node) = cue, case .host(let index) = self.clusterState.place(of: node) {
            defer { self.change([.host(index)]) { $0.enter(.up) } }
            return self.clusterState.hosts[index].phase == .starting
        }
        if case .freesDisk(let node) = cue, case .broker(let index) = self.clusterState.place(of: node) {
            defer { self.clusterState.group.brokers[index].isDiskFull = false }
            return self.clusterState.group.brokers[index].isDiskFull
        }
        guard let index = self.planned.lastIndex(where: { self.isMeant($0, by: cue) }) else {
            return false
        }
        if case .election(let winner?) = cue, case .member(let member) = self.clusterState.place(of: winner) {
            self.clusterState.ensemble.putAhead(member)
        }
        self.clusterState.happen(self.planned.remove(at: index))
        self.takeStock()
        return true
    }

    private func isMeant(_ change: SimulatedCluster.Change, by cue: Cue) -> Bool {
        switch (cue, change) {
        case (.election, .ensemble(.election)): true
        case (.hasStarted(let node), .memberStarted(let index, _)),
            (.joins(let node), .ensemble(.join(let index, _, _))):
            self.clusterState.place(of: node) == .member(index)
        case (.hasStarted(let node), .brokerStarted(let index, _)),
            (.catchesUp(let node), .brokerCaughtUp(let index, _)),
            (.sessionExpires(let node), .sessionExpires(let index)):
            self.clusterState.place(of: node) == .broker(index)
        default: false
        }
    }

    private mutating func takeStock() {
        // A broker that was started within its previous session exits whenever it tries to register, so it needs no cue.
        for (index, broker) in self.clusterState.group.brokers.enumerated()
        where broker.process.phase == .starting && broker.startup.meetsStaleSession {
            self.clusterState.finishStart(ofBroker: index)
        }
        self.planned += self.clusterState.takePlanned()
        self.isHarmed = self.clusterState.takeNotes().contains(where: \.isHarm) || self.isHarmed
    }
}

extension Ensemble {
    /// Gives a member a write that no other has seen.
    fileprivate mutating func putAhead(_ index: Int) {
        var newest = self.members.compactMap(\.tree).max { $0.zxid < $1.zxid }
        newest?.zxid += 1
        self.members[index].tree = newest
    }
}

extension Scenario.Cluster {
    fileprivate mutating func add(_ node: Node, _ beginning: NodeInitialState) {
        let process: Scenario.Process = [.up, .cut, .wiped].contains(beginning) ? .up : .down
        if node.has(.zookeeper) {
            var member = Scenario.Member(name: node.name)
            (member.process, member.isVoter) = (process, node.isVoter)
            member.holding =
                beginning == .lost || beginning == .wiped ? .lost : beginning == .restored ? .restored : .intact
            // Use the verifier's numbers, because its injected wrong answers are compared with these.
            (member.epoch, member.zxid) = (1, 1 << 32 | (beginning == .behind || beginning == .restored ? 1 : 2))
            self.members.append(member)
        } else if node.has(.kafkaBroker) {
            var broker = Scenario.Broker(name: node.name)
            (broker.process, broker.datacenter) = (process, node.datacenter)
            broker.data = beginning == .shortLog ? .shortLog : .intact
            broker.isController =
                node.has(.kraftController) || self.plantedDefects.contains(.omitsCombinedControllers)
            self.brokers.append(broker)
        } else {
            var host = Scenario.Host(name: node.name, roles: node.roles)
            (host.process, host.isVoter) = (process, node.isVoter)
            host.data = beginning == .restored ? .restored : .intact
            self.hosts.append(host)
            self.attributes[node.name, default: .init()].isMonitored = !node.allMonitors.isEmpty
        }
    }
}
