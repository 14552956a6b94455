// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary

/// The transition rules of one inventory: spontaneous progress, injected faults and the effects of our actions.
struct ClusterModel: Sendable {
    enum Kind: Hashable, Sendable {
        case member
        case broker
        case host
    }

    enum Fault: UInt8, Hashable, Sendable, CaseIterable {
        case dies
        case losesItsData
        case isCutOff
        case isBack
        case isStartedByOthers
        /// All controllers keep running and lose their links to each other; it is filed under the first of them.
        case splitsControllers
        case joinsControllers
    }

    /// A spontaneous event that eventually happens.
    enum Progress: Hashable, Sendable {
        case starts(Int)
        case election
        /// An election.
        ///
        /// Any member can win if the members' data has been abstracted away.
        case elects(Int)
        case joins(Int)
        case catchesUp(Int)
        case sessionExpires(Int)
        /// A full disk has room again, whatever the reason.
        case freesDisk(Int)
    }

    let inventory: Inventory
    let kafka: KafkaAssumptions
    let kinds: [Kind]
    let members: [Int]
    let brokers: [Int]
    let partitions: [Partition]
    /// The KRaft controllers, dedicated or combined: whether one serves depends on the others.
    let controllers: [Int]
    let declaredQuorums: [DeclaredQuorum]
    /// A bit mask of the members and controllers.
    ///
    /// No broker starts without a leader among them.
    private let leaders: UInt16
    private let voters: [Int]
    private let indices: [NodeName: Int]

    init(_ inventory: Inventory, kafka: KafkaAssumptions) {
        self.kafka = kafka
        self.inventory = inventory
        let kinds = inventory.nodes.map { node -> Kind in
            if node.has(.zookeeper) { return .member }
            return node.has(.kafkaBroker) ? .broker : .host
        }
        self.kinds = kinds
        self.members = kinds.indices.filter { kinds[$0] == .member }
        self.brokers = kinds.indices.filter { kinds[$0] == .broker }
        self.partitions = Partition.all(on: self.brokers, of: inventory)
        self.controllers =
            kafka.plantedDefects.contains(.omitsCombinedControllers)
            ? self.brokers : kinds.indices.filter { inventory.nodes[$0].has(.kraftController) }
        self.declaredQuorums = DeclaredQuorum.all(in: inventory, kinds)
        self.leaders = (self.members + self.controllers).reduce(0) { $0 | 1 << UInt16($1) }
        self.voters = kinds.indices.filter { kinds[$0] == .member && inventory.nodes[$0].isVoter }
        self.indices = Dictionary(uniqueKeysWithValues: inventory.nodes.enumerated().map { ($1.name, $0) })
    }

    func index(of node: NodeName) -> Int? {
        self.indices[node]
    }

    func name(_ index: Int) -> NodeName {
        self.inventory.nodes[index].name
    }

    var usesZooKeeper: Bool {
        !self.members.isEmpty && self.controllers.isEmpty
    }

    var needed: Int {
        Inventory.quorum(voters: self.voters.count)
    }

    func isVoter(_ index: Int) -> Bool {
        self.voters.contains(index)
    }

    // MARK: Initial states

    /// Returns a steady state for these initial node states, or `nil` if they contradict each other.
    func clusterState(_ initialStates: [Assumptions.InitialState]) -> AbstractCluster? {
        var clusterState = AbstractCluster()
        for (index, beginning) in initialStates.enumerated() {
            var node = NodeState()
            let isEmpty = beginning == .lost || beginning == .wiped
            node.phase = [.up, .cut, .wiped].contains(beginning) ? .up : .down
            node.isCut = beginning == .cut
            node.holdsData = self.kinds[index] == .member ? !isEmpty : self.kinds[index] == .host && node.isReachable
            node.isEmptied = self.keepsLog(index) && isEmpty
            if self.kinds[index] == .member, node.holdsData {
                node.epoch = 1
                node.content = beginning == .behind || beginning == .restored ? 1 : NodeState.wholeContent
            }
            node.lacksCommitted =
                self.kinds[index] == .broker ? beginning == .shortLog : self.keepsLog(index) && beginning == .restored
            if self.kinds[index] == .broker {
                node.isListed = node.isReachable
            }
            clusterState[index] = node
        }
        for partition in self.partitions {
            partition.shrink(&clusterState)
            for broker in self.brokers where [.lost, .behind].contains(initialStates[broker]) {
                partition.empty(broker, &clusterState)
            }
        }
        // The last write is on a majority, unless disks were lost since.
        let behind = self.voters.count { initialStates[$0] == .behind }
        guard self.voters.isEmpty || behind <= self.voters.count - self.needed else {
            return nil
        }
        let electors = self.electors(clusterState)
        // A node that runs beside a leader is not empty any more.
        let hasLeader = { (index: Int) in
            self.kinds[index] == .member ? electors.count >= self.needed : self.leadingController(clusterState) != nil
        }
        guard !initialStates.indices.contains(where: { initialStates[$0] == .wiped && hasLeader($0) }) else {
            return nil
        }
        if electors.count >= self.needed,
            let winner = electors.max(by: { self.vote($0, clusterState) < self.vote($1, clusterState) })
        {
            for index in self.members where clusterState[index].isReachable {
                clusterState[index].role = index == winner ? .leading : .following
            }
        }
        return clusterState
    }

    /// Returns one variant for each possible leader, because the leader depends on unknown history.
    func withEachLeader(_ clusterState: AbstractCluster) -> [AbstractCluster] {
        guard let leader = self.leader(clusterState) else {
            return [clusterState]
        }
        return self.electors(clusterState).reversed().map { other in
            var clusterState = clusterState
            clusterState[leader].role = .following
            clusterState[other].role = .leading
            return clusterState
        }
    }

    /// Returns one variant for each running node in `nodes` as Kafka's controller.
    func withEachController(_ clusterState: AbstractCluster, among nodes: [Int]) -> [AbstractCluster] {
        let others = nodes.filter { clusterState[$0].isReachable }.dropFirst().map { other in
            var clusterState = clusterState
            clusterState[other].isPreferredController = true
            return clusterState
        }
        return [clusterState] + others
    }

    // MARK: Spontaneous progress

    func progress(_ clusterState: AbstractCluster) -> [Progress] {
        var all: [Progress] = []
        for index in self.kinds.indices where clusterState[index].phase == .starting {
            all.append(.starts(index))
        }
        if let leader = self.leader(clusterState) {
            for index in self.members where clusterState[index].isReachable && clusterState[index].role == .looking {
                let isAbove = clusterState[index].holdsData && clusterState[index].epoch > clusterState[leader].epoch
                if !isAbove {
                    all.append(.joins(index))
                }
            }
        } else if self.electors(clusterState).count >= self.needed, !self.voters.isEmpty {
            let electors = self.electors(clusterState)
            all += electors.contains { clusterState[$0].isDataAbstracted } ? electors.map { .elects($0) } : [.election]
        }
        let hasLeaders = self.hasLeaders(clusterState)
        for index in self.brokers {
            if hasLeaders, self.partitions.contains(where: { $0.mayCatchUp(index, clusterState) }) {
                all.append(.catchesUp(index))
            }
            all += clusterState[index].hasStaleSession ? [.sessionExpires(index)] : []
            all += clusterState[index].isDiskFull ? [.freesDisk(index)] : []
        }
        return all
    }

    func happen(_ progress: Progress, in clusterState: inout AbstractCluster) {
        switch progress {
        case .starts(let index):
            // A broker gives up without a quorum, and on a full disk unless that directory is offline.
            let (node, isBroker) = (clusterState[index], self.kinds[index] == .broker)
            let mayRun = !isBroker || self.hasLeaders(clusterState) && (!node.isDiskFull || node.hasOfflineDirectory)
            clusterState[index].phase = mayRun ? .up : .down
            clusterState[index].isDownByUs = mayRun ? false : node.isDownByUs
            if isBroker, mayRun, !node.isDiskFull {
                clusterState[index].hasOfflineDirectory = false
            }
        case .sessionExpires(let index): clusterState[index].hasStaleSession = false
        case .freesDisk(let index): clusterState[index].isDiskFull = false
        case .election:
            if let winner = self.electors(clusterState).max(by: {
                self.vote($0, clusterState) < self.vote($1, clusterState)
            }) {
                self.elect(winner, &clusterState)
            }
        case .elects(let winner): self.elect(winner, &clusterState)
        case .joins(let index):
            if let leader = self.leader(clusterState) {
                self.takeOver(from: leader, at: index, &clusterState, byUs: clusterState[leader].isEmptyByUs)
            }
        case .catchesUp(let index):
            for partition in self.partitions {
                partition.catchUp(index, &clusterState)
            }
        }
        self.settle(&clusterState)
    }

    func leader(_ clusterState: AbstractCluster) -> Int? {
        self.members.first { clusterState[$0].role == .leading }
    }

    /// How many voters follow.
    func followers(_ clusterState: AbstractCluster) -> Int {
        self.voters.count { clusterState[$0].role == .following }
    }

    /// Whether a starting broker can register: its ZooKeeper or KRaft quorum has a leader, or is outside the model.
    func hasLeaders(_ clusterState: AbstractCluster) -> Bool {
        (self.members.isEmpty || self.leader(clusterState) != nil)
            && (self.controllers.isEmpty || self.leadingController(clusterState) != nil)
    }

    private func electors(_ clusterState: AbstractCluster) -> [Int] {
        self.voters.filter { clusterState[$0].isReachable }
    }

    private func vote(_ index: Int, _ clusterState: AbstractCluster) -> Int {
        let node = clusterState[index]
        return node.holdsData ? (Int(node.epoch) + 1) << 16 | Int(node.content) << 8 | index : index
    }

    private func elect(_ winner: Int, _ clusterState: inout AbstractCluster) {
        let electors = self.electors(clusterState)
        let byUs = electors.contains { clusterState[$0].isEmptyByUs }
        let epoch = (electors.map { clusterState[$0].epoch }.max() ?? 0) + 1
        if !clusterState[winner].holdsData {
            let isFork = self.members.contains { clusterState[$0].holdsData && !clusterState[$0].isForked }
            clusterState[winner].holdsData = true
            clusterState[winner].isForked = true
            clusterState[winner].content = 0
            clusterState[winner].isHarmedByUs = clusterState[winner].isHarmedByUs || isFork && byUs
        }
        clusterState[winner].epoch = epoch
        clusterState[winner].role = .leading
        for index in electors where index != winner {
            self.takeOver(from: winner, at: index, &clusterState, byUs: byUs)
        }
    }

    private func takeOver(from leader: Int, at index: Int, _ clusterState: inout AbstractCluster, byUs: Bool) {
        let (tree, own) = (clusterState[leader], clusterState[index])
        let isCutBack = own.holdsData && !own.isForked && (tree.isForked || tree.content < own.content)
        var node = own
        node.holdsData = true
        node.isForked = tree.isForked
        node.epoch = tree.epoch
        node.content = tree.content
        node.role = .following
        node.isHarmedByUs = own.isHarmedByUs || isCutBack && byUs
        // A member that has recovered all data no longer counts as emptied by us.
        node.isEmptyByUs = own.isEmptyByUs && (tree.isForked || tree.content < NodeState.wholeContent)
        clusterState[index] = node
    }

    /// Resets the role of members that died, and deposes a leader without a majority.
    func settle(_ clusterState: inout AbstractCluster) {
        for index in self.members where !clusterState[index].isReachable {
            clusterState[index].role = .looking
        }
        let isLed = self.leader(clusterState) != nil
        if !isLed || self.followers(clusterState) + 1 < self.needed {
            for index in self.members {
                clusterState[index].role = .looking
            }
        }
        // The metadata changes only while there is a quorum.
        if self.hasLeaders(clusterState) {
            for index in self.brokers {
                clusterState[index].isListed = clusterState[index].isReachable || clusterState[index].hasStaleSession
            }
            for partition in self.partitions {
                partition.shrink(&clusterState)
            }
        }
        self.settleLogs(&clusterState)
        // A node that serves has either copied the missing records, or discarded them for all.
        for index in self.kinds.indices
        where self.kinds[index] != .member && clusterState[index].lacksCommitted && clusterState[index].isReachable
            && self.hasLeaders(clusterState)
        {
            clusterState[index].lacksCommitted = false
        }
    }

    /// A controller has caught up as soon as it runs beside one that has the log; empty ones alone elect each other.
    private func settleLogs(_ clusterState: inout AbstractCluster) {
        let voting = self.controllers.filter { clusterState[$0].isReachable && !clusterState[$0].isIsolated }
        if voting.contains(where: { !clusterState[$0].isEmptied }) {
            for index in self.controllers where self.keepsLog(index) && clusterState[index].isReachable {
                clusterState[index].isEmptied = false
                clusterState[index].isEmptyByUs = false
            }
        } else if let ours = voting.first(where: { clusterState[$0].isEmptyByUs }),
            self.leadingController(clusterState) != nil,
            self.controllers.contains(where: { !clusterState[$0].isEmptied })
        {
            clusterState[ours].isHarmedByUs = true
        }
    }

    // MARK: Injected faults

    /// A member that already runs empty has used one of the `allowed` faults that empty a disk.
    func faults(at index: Int, in clusterState: AbstractCluster, of allowed: Int) -> [Fault] {
        let node = clusterState[index]
        let runsEmpty = self.electors(clusterState).contains {
            !clusterState[$0].holdsData && !clusterState[$0].isEmptyByUs
        }
        var all: [Fault] = []
        if node.phase != .down {
            all.append(.dies)
        }
        if self.kinds[index] == .member, node.holdsData, allowed > 1 || !runsEmpty {
            all.append(.losesItsData)
        }
        all.append(node.isCut ? .isBack : .isCutOff)
        if node.phase == .down, self.kinds[index] != .host {
            all.append(.isStartedByOthers)
        }
        if self.controllers.count > 1, index == self.controllers[0] {
            all.append(node.isIsolated ? .joinsControllers : .splitsControllers)
        }
        return all
    }

    func inject(_ fault: Fault, at index: Int, in clusterState: inout AbstractCluster) {
        switch fault {
        case .dies:
            if self.kinds[index] == .broker, self.usesZooKeeper, clusterState[index].phase == .up,
                clusterState[index].isListed
            {
                clusterState[index].hasStaleSession = true
            }
            clusterState[index].phase = .down
        case .losesItsData:
            clusterState[index].phase = .down
            clusterState[index].empty()
        case .isCutOff: clusterState[index].isCut = true
        case .isBack: clusterState[index].isCut = false
        case .isStartedByOthers:
            clusterState[index].phase = self.meetsStaleSession(index, clusterState) ? .down : .starting
        case .splitsControllers, .joinsControllers:
            for controller in self.controllers {
                clusterState[controller].isIsolated = fault == .splitsControllers
            }
        }
        self.settle(&clusterState)
    }

    // MARK: Our actions

    func complete(_ effect: EffectClass, at index: Int, in clusterState: inout AbstractCluster) {
        switch effect {
        case .starts: self.start(index, &clusterState)
        case .stops: self.stopByUs(index, &clusterState)
        case .restarts:
            self.stopByUs(index, &clusterState)
            self.settle(&clusterState)
            self.start(index, &clusterState)
        case .wipes:
            let isLast = self.holdsLastCopy(index, clusterState)
            self.stopByUs(index, &clusterState)
            if self.kinds[index] == .broker {
                for partition in self.partitions {
                    partition.empty(index, &clusterState)
                }
                clusterState[index].isDiskFull = false
            } else {
                clusterState[index].empty()
                clusterState[index].isEmptied = self.keepsLog(index)
            }
            clusterState[index].isHarmedByUs = clusterState[index].isHarmedByUs || isLast
        case .reads, .movesData, .promotes, .fences, .changes: break
        }
        self.settle(&clusterState)
    }

    /// Whether its disk holds data that no other disk has.
    private func holdsLastCopy(_ index: Int, _ clusterState: AbstractCluster) -> Bool {
        switch self.kinds[index] {
        case .member:
            func holds(_ member: Int) -> Bool { clusterState[member].holdsData && !clusterState[member].isForked }
            return holds(index) && !self.members.contains { $0 != index && holds($0) }
        case .broker: return self.partitions.contains { $0.inSync(clusterState) == [index] }
        case .host:
            return self.keepsLog(index) && self.controllers.allSatisfy { clusterState[$0].isEmptied != ($0 == index) }
        }
    }

    /// Whether its disk holds the KRaft log and no partitions.
    func keepsLog(_ index: Int) -> Bool {
        self.kinds[index] == .host && self.controllers.contains(index)
    }

    /// A broker that is started while its previous ZooKeeper session is alive exits.
    private func meetsStaleSession(_ index: Int, _ clusterState: AbstractCluster) -> Bool {
        self.kinds[index] == .broker && clusterState[index].hasStaleSession
    }

    private func start(_ index: Int, _ clusterState: inout AbstractCluster) {
        guard clusterState[index].phase == .down, !self.meetsStaleSession(index, clusterState) else {
            return
        }
        clusterState[index].phase = .starting
        clusterState[index].isEmptyByUs = self.givesEmptyVote(index, clusterState)
    }

    /// Whether the start of a voter lets an empty one vote: itself, or one that would elect its stale data.
    private func givesEmptyVote(_ index: Int, _ clusterState: AbstractCluster) -> Bool {
        let node = clusterState[index]
        guard self.kinds[index] == .member else {
            return self.keepsLog(index) && node.isEmptied
        }
        return !node.holdsData
            || !node.isForked && node.content < NodeState.wholeContent
                && self.electors(clusterState).contains { !clusterState[$0].holdsData }
    }

    private func stopByUs(_ index: Int, _ clusterState: inout AbstractCluster) {
        clusterState[index].isDownByUs = clusterState[index].isDownByUs || clusterState[index].phase != .down
        clusterState[index].phase = .down
    }

    // MARK: Dependencies

    /// Returns a bit mask of the nodes that can affect a probe of, or an action on, `nodes`.
    ///
    /// Whether a member or controller serves depends on all its peers. A broker's cluster facts depend on all brokers
    /// and on the quorum.
    func neighbours(of nodes: [Int], asksCluster: Bool) -> UInt16 {
        var all = self.mask(nodes)
        if nodes.contains(where: { self.kinds[$0] == .member }) {
            all |= self.mask(self.members)
        }
        if nodes.contains(where: self.controllers.contains) {
            all |= self.mask(self.controllers)
        }
        if asksCluster {
            all |= self.mask(self.brokers) | self.leaders
        }
        return self.withDeclaredVoters(all)
    }

    /// Extends a node mask for starting brokers, which need a leader at that moment and so interact with the quorum
    /// nodes.
    func seen(by nodes: UInt16, whileStarting starting: UInt16) -> UInt16 {
        let all = starting | self.leaders
        return starting != 0 && nodes & all != 0 ? nodes | all : nodes
    }

    /// Returns the transitive dependencies of `nodes`, including themselves.
    func everything(behind nodes: UInt16) -> UInt16 {
        var all = nodes
        let (brokers, members) = (self.mask(self.brokers), self.mask(self.members))
        if all & brokers != 0 {
            all |= brokers | self.leaders
        }
        if all & members != 0 {
            all |= members
        }
        if all & self.mask(self.controllers) != 0 {
            all |= self.mask(self.controllers)
        }
        return self.withDeclaredVoters(all)
    }
}
