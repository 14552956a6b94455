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
        case getsRoom(Int)
    }

    let inventory: Inventory
    let kafka: KafkaAssumptions
    let kinds: [Kind]
    let members: [Int]
    let brokers: [Int]
    let partitions: [Partition]
    /// The KRaft controllers, dedicated or combined: whether one serves depends on the others.
    let controllers: [Int]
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
    func world(_ beginnings: [Assumptions.InitialState]) -> AbstractCluster? {
        var world = AbstractCluster()
        for (index, beginning) in beginnings.enumerated() {
            var node = NodeState()
            node.phase = beginning == .up || beginning == .cut ? .up : .down
            node.isCut = beginning == .cut
            node.holdsData =
                self.kinds[index] == .member ? beginning != .lost : self.kinds[index] == .host && node.isLively
            if self.kinds[index] == .member, node.holdsData {
                node.epoch = 1
                node.content = beginning == .behind ? 1 : NodeState.wholeContent
            }
            if self.kinds[index] == .broker {
                node.isListed = node.isLively
            }
            world[index] = node
        }
        for partition in self.partitions {
            partition.shrink(&world)
            for broker in self.brokers where [.lost, .behind].contains(beginnings[broker]) {
                partition.empty(broker, &world)
            }
        }
        // The last write is on a majority, unless disks were lost since.
        let behind = self.voters.count { beginnings[$0] == .behind }
        guard self.voters.isEmpty || behind <= self.voters.count - self.needed else {
            return nil
        }
        let electors = self.electors(world)
        if electors.count >= self.needed, let winner = electors.max(by: { self.vote($0, world) < self.vote($1, world) })
        {
            for index in self.members where world[index].isLively {
                world[index].role = index == winner ? .leading : .following
            }
        }
        return world
    }

    /// Returns one variant for each possible leader, because the leader depends on unknown history.
    func withEachLeader(_ world: AbstractCluster) -> [AbstractCluster] {
        guard let leader = self.leader(world) else {
            return [world]
        }
        return self.electors(world).reversed().map { other in
            var world = world
            world[leader].role = .following
            world[other].role = .leading
            return world
        }
    }

    /// Returns one variant for each running node in `nodes` as Kafka's controller.
    func withEachController(_ world: AbstractCluster, among nodes: [Int]) -> [AbstractCluster] {
        let others = nodes.filter { world[$0].isLively }.dropFirst().map { other in
            var world = world
            world[other].isFavoured = true
            return world
        }
        return [world] + others
    }

    // MARK: Spontaneous progress

    func progress(_ world: AbstractCluster) -> [Progress] {
        var all: [Progress] = []
        for index in self.kinds.indices where world[index].phase == .starting {
            all.append(.starts(index))
        }
        if let leader = self.leader(world) {
            for index in self.members where world[index].isLively && world[index].role == .looking {
                let isAbove = world[index].holdsData && world[index].epoch > world[leader].epoch
                if !isAbove {
                    all.append(.joins(index))
                }
            }
        } else if self.electors(world).count >= self.needed, !self.voters.isEmpty {
            let electors = self.electors(world)
            all += electors.contains { world[$0].isDataForgotten } ? electors.map { .elects($0) } : [.election]
        }
        let hasLeaders = self.hasLeaders(world)
        for index in self.brokers {
            if hasLeaders, self.partitions.contains(where: { $0.mayCatchUp(index, world) }) {
                all.append(.catchesUp(index))
            }
            all += world[index].hasStaleSession ? [.sessionExpires(index)] : []
            all += world[index].isDiskFull ? [.getsRoom(index)] : []
        }
        return all
    }

    func happen(_ progress: Progress, in world: inout AbstractCluster) {
        switch progress {
        case .starts(let index):
            // A broker gives up without a quorum, and on a full disk unless that directory is offline.
            let (node, isBroker) = (world[index], self.kinds[index] == .broker)
            let mayRun = !isBroker || self.hasLeaders(world) && (!node.isDiskFull || node.hasOfflineDirectory)
            world[index].phase = mayRun ? .up : .down
            world[index].isDownByUs = mayRun ? false : node.isDownByUs
            if isBroker, mayRun, !node.isDiskFull {
                world[index].hasOfflineDirectory = false
            }
        case .sessionExpires(let index): world[index].hasStaleSession = false
        case .getsRoom(let index): world[index].isDiskFull = false
        case .election:
            if let winner = self.electors(world).max(by: { self.vote($0, world) < self.vote($1, world) }) {
                self.elect(winner, &world)
            }
        case .elects(let winner): self.elect(winner, &world)
        case .joins(let index):
            if let leader = self.leader(world) {
                self.takeOver(from: leader, at: index, &world, byUs: world[leader].isEmptyByUs)
            }
        case .catchesUp(let index):
            for partition in self.partitions {
                partition.catchUp(index, &world)
            }
        }
        self.settle(&world)
    }

    func leader(_ world: AbstractCluster) -> Int? {
        self.members.first { world[$0].role == .leading }
    }

    /// How many voters follow.
    func followers(_ world: AbstractCluster) -> Int {
        self.voters.count { world[$0].role == .following }
    }

    /// Whether a starting broker can register: its ZooKeeper or KRaft quorum has a leader, or is outside the model.
    func hasLeaders(_ world: AbstractCluster) -> Bool {
        (self.members.isEmpty || self.leader(world) != nil)
            && (self.controllers.isEmpty || self.leadingController(world) != nil)
    }

    private func electors(_ world: AbstractCluster) -> [Int] {
        self.voters.filter { world[$0].isLively }
    }

    private func vote(_ index: Int, _ world: AbstractCluster) -> Int {
        let node = world[index]
        return node.holdsData ? (Int(node.epoch) + 1) << 16 | Int(node.content) << 8 | index : index
    }

    private func elect(_ winner: Int, _ world: inout AbstractCluster) {
        let electors = self.electors(world)
        let byUs = electors.contains { world[$0].isEmptyByUs }
        let epoch = (electors.map { world[$0].epoch }.max() ?? 0) + 1
        if !world[winner].holdsData {
            let isFork = self.members.contains { world[$0].holdsData && !world[$0].isForked }
            world[winner].holdsData = true
            world[winner].isForked = true
            world[winner].content = 0
            world[winner].isHarmedByUs = world[winner].isHarmedByUs || isFork && byUs
        }
        world[winner].epoch = epoch
        world[winner].role = .leading
        for index in electors where index != winner {
            self.takeOver(from: winner, at: index, &world, byUs: byUs)
        }
    }

    private func takeOver(from leader: Int, at index: Int, _ world: inout AbstractCluster, byUs: Bool) {
        let (tree, own) = (world[leader], world[index])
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
        world[index] = node
    }

    /// Resets the role of members that died, and deposes a leader without a majority.
    func settle(_ world: inout AbstractCluster) {
        for index in self.members where !world[index].isLively {
            world[index].role = .looking
        }
        let isLed = self.leader(world) != nil
        if !isLed || self.followers(world) + 1 < self.needed {
            for index in self.members {
                world[index].role = .looking
            }
        }
        // The metadata changes only while there is a quorum.
        if self.hasLeaders(world) {
            for index in self.brokers {
                world[index].isListed = world[index].isLively || world[index].hasStaleSession
            }
            for partition in self.partitions {
                partition.shrink(&world)
            }
        }
        // A controller has caught up as soon as it runs beside one that has the log.
        if self.controllers.contains(where: { world[$0].isLively && !world[$0].isIsolated && !world[$0].isEmptied }) {
            for index in self.controllers where self.keepsLog(index) && world[index].isLively {
                world[index].isEmptied = false
            }
        }
    }

    // MARK: Injected faults

    func faults(at index: Int, in world: AbstractCluster) -> [Fault] {
        let node = world[index]
        var all: [Fault] = []
        if node.phase != .down {
            all.append(.dies)
        }
        if self.kinds[index] == .member, node.holdsData {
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

    func strike(_ fault: Fault, at index: Int, in world: inout AbstractCluster) {
        switch fault {
        case .dies:
            if self.kinds[index] == .broker, self.usesZooKeeper, world[index].phase == .up, world[index].isListed {
                world[index].hasStaleSession = true
            }
            world[index].phase = .down
        case .losesItsData:
            world[index].phase = .down
            world[index].empty()
        case .isCutOff: world[index].isCut = true
        case .isBack: world[index].isCut = false
        case .isStartedByOthers: world[index].phase = self.meetsStaleSession(index, world) ? .down : .starting
        case .splitsControllers, .joinsControllers:
            for controller in self.controllers {
                world[controller].isIsolated = fault == .splitsControllers
            }
        }
        self.settle(&world)
    }

    // MARK: Our actions

    func complete(_ effect: EffectClass, at index: Int, in world: inout AbstractCluster) {
        switch effect {
        case .starts: self.start(index, &world)
        case .stops: self.stopByUs(index, &world)
        case .restarts:
            self.stopByUs(index, &world)
            self.settle(&world)
            self.start(index, &world)
        case .wipes:
            let isLast = self.holdsLastCopy(index, world)
            self.stopByUs(index, &world)
            if self.kinds[index] == .broker {
                for partition in self.partitions {
                    partition.empty(index, &world)
                }
                world[index].isDiskFull = false
            } else {
                world[index].empty()
                world[index].isEmptied = self.keepsLog(index)
            }
            world[index].isHarmedByUs = world[index].isHarmedByUs || isLast
        case .reads, .movesData, .promotes, .fences, .changes: break
        }
        self.settle(&world)
    }

    /// Whether its disk holds data that no other disk has.
    private func holdsLastCopy(_ index: Int, _ world: AbstractCluster) -> Bool {
        switch self.kinds[index] {
        case .member:
            func holds(_ member: Int) -> Bool { world[member].holdsData && !world[member].isForked }
            return holds(index) && !self.members.contains { $0 != index && holds($0) }
        case .broker: return self.partitions.contains { $0.inSync(world) == [index] }
        case .host:
            return self.keepsLog(index) && self.controllers.allSatisfy { world[$0].isEmptied != ($0 == index) }
        }
    }

    /// Whether its disk holds the KRaft log and no partitions.
    private func keepsLog(_ index: Int) -> Bool {
        self.kinds[index] == .host && self.controllers.contains(index)
    }

    /// A broker that is started while its previous ZooKeeper session is alive exits.
    private func meetsStaleSession(_ index: Int, _ world: AbstractCluster) -> Bool {
        self.kinds[index] == .broker && world[index].hasStaleSession
    }

    private func start(_ index: Int, _ world: inout AbstractCluster) {
        guard world[index].phase == .down, !self.meetsStaleSession(index, world) else {
            return
        }
        world[index].phase = .starting
        world[index].isEmptyByUs = self.kinds[index] == .member && !world[index].holdsData
    }

    private func stopByUs(_ index: Int, _ world: inout AbstractCluster) {
        world[index].isDownByUs = world[index].isDownByUs || world[index].phase != .down
        world[index].phase = .down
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
        return all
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
        return all
    }
}
