// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A simulated ZooKeeper ensemble: its processes, its leader and its members' data.
///
/// The rules come from experiments with real servers:
///
/// - An election needs a majority of the voters, and chooses the participant with the highest (epoch, zxid, id).
/// - An empty member votes like any other, so two empty members of three can start a new history at a low epoch.
/// - A joining member replaces its data with the leader's. If its own epoch is higher than the leader's, it cannot join
///   and keeps its data.
///
/// The ensemble has no clock or randomness. ``SimulatedCluster`` tells it when an election or a join completes.
struct Ensemble: Hashable, Sendable {
    /// The data on a member's disk.
    struct Tree: Hashable, Sendable {
        var epoch: Int64
        var zxid: Int64
        /// The history that the data descends from.
        ///
        /// Zero is the original one.
        var history: Int
        /// The last transaction of the original history that it contains.
        var content: Int64

        static let original = 0
    }

    enum Role: Hashable, Sendable {
        case looking
        case leading
        case following
    }

    struct Member: Hashable, Sendable {
        let name: NodeName
        let id: Int
        let isVoter: Bool
        var process: SimulatedProcess
        var tree: Tree?
        /// Whether a start on its empty disk has left `snapshot.0` and an epoch of 0.
        let hasFirstFiles: Bool
        var role = Role.looking
        /// The leader term in which a join was last attempted, so that it is not repeated.
        var triedTerm: Int?
    }

    /// An event for the caller to schedule, because the ensemble has no clock.
    enum Plan: Hashable, Sendable {
        case election(round: Int)
        case join(index: Int, life: Int, term: Int)
    }

    var members: [Member]
    private let znodes: Int
    /// The first transaction that the restored members lack.
    let committed: Int64?
    /// The gap in the logs of the first leader that was elected without it.
    private(set) var staleElection: ClosedRange<Int64>?
    private var round = 0
    private var isElecting = false
    /// Counts leaders, so that a join that was scheduled under another leader is dropped.
    private var term = 0
    private var histories = 0

    init(_ cluster: Scenario.Cluster) {
        self.znodes = cluster.znodes
        self.members = cluster.members.enumerated().map { index, member in
            let zxid =
                member.zxid ?? member.epoch << 32
                | (member.holding == .stale || member.holding == .restored ? 100 : 120)
            return Member(
                name: member.name,
                id: index + 1,
                isVoter: member.isVoter,
                process: SimulatedProcess(member.process == .up ? .up : .down),
                tree: member.holding.hasRecords
                    ? Tree(epoch: member.epoch, zxid: zxid, history: Tree.original, content: zxid) : nil,
                hasFirstFiles: member.holding == .wiped
            )
        }
        let restored = zip(cluster.members, self.members).filter { $0.0.holding == .restored }
        self.committed = restored.compactMap { $0.1.tree?.zxid }.max().map { $0 + 1 }
    }

    var leader: Int? {
        self.members.firstIndex { $0.role == .leading }
    }

    var hasQuorum: Bool {
        self.leader != nil
    }

    private var needed: Int {
        self.members.count { $0.isVoter } / 2 + 1
    }

    func isServing(_ index: Int) -> Bool {
        self.members[index].process.isReachable && self.members[index].role != .looking
    }

    func znodeCount(of tree: Tree) -> Int {
        tree.history == Tree.original ? self.znodes : Scenario.Cluster.emptyTree
    }

    // MARK: Change

    /// Installs a leader without an election, because a scenario starts in a steady state.
    mutating func begin() {
        let electors = self.electors
        guard electors.count >= self.needed, let winner = electors.max(by: { self.vote(of: $0) < self.vote(of: $1) }),
            let tree = self.members[winner].tree
        else {
            return
        }
        self.term += 1
        for index in self.members.indices where self.members[index].process.isReachable {
            self.members[index].tree = tree
            self.members[index].role = index == winner ? .leading : .following
        }
    }

    /// Applies the consequences of changed processes and connections.
    mutating func settle(_ notes: inout [String]) -> [Plan] {
        for index in self.members.indices where !self.members[index].process.isReachable {
            self.members[index].role = .looking
            self.members[index].triedTerm = nil
        }
        self.dropLeaderWithoutMajority(&notes)
        guard let leader = self.leader else {
            return self.planElection()
        }
        return self.planJoins(leader)
    }

    private mutating func dropLeaderWithoutMajority(_ notes: inout [String]) {
        let following = self.members.count { $0.isVoter && $0.role == .following }
        let isLed = self.leader != nil
        guard isLed || self.members.contains(where: { $0.role == .following }) else {
            return
        }
        guard !isLed || following + 1 < self.needed else {
            return
        }
        for index in self.members.indices {
            self.members[index].role = .looking
            self.members[index].triedTerm = nil
        }
        notes.append("the ensemble has lost its leader")
    }

    private mutating func planElection() -> [Plan] {
        guard self.electors.count >= self.needed else {
            self.isElecting = false
            return []
        }
        guard !self.isElecting else {
            return []
        }
        self.isElecting = true
        self.round += 1
        return [.election(round: self.round)]
    }

    private var electors: [Int] {
        self.members.indices.filter { self.members[$0].isVoter && self.members[$0].process.isReachable }
    }

    private mutating func planJoins(_ leader: Int) -> [Plan] {
        self.members.indices.compactMap { index in
            let member = self.members[index]
            guard member.process.isReachable, member.role == .looking, member.triedTerm != self.term else {
                return nil
            }
            self.members[index].triedTerm = self.term
            return .join(index: index, life: member.process.life, term: self.term)
        }
    }

    /// Ends a round of voting.
    mutating func elect(round: Int, _ notes: inout [String], _ harms: inout [String]) {
        guard self.isElecting, round == self.round, self.leader == nil else {
            return
        }
        self.isElecting = false
        let electors = self.electors
        guard electors.count >= self.needed, let winner = electors.max(by: { self.vote(of: $0) < self.vote(of: $1) })
        else {
            return
        }
        let epoch = (electors.compactMap { self.members[$0].tree?.epoch }.max() ?? 0) + 1
        var tree = self.members[winner].tree ?? self.newHistory(at: winner, &harms)
        if let committed = self.committed, tree.content < committed, self.staleElection == nil {
            self.staleElection = tree.content...max(epoch << 32 | 1, tree.content)
            harms.append("\(self.members[winner].name) is elected although it lacks committed transactions")
        }
        tree.epoch = epoch
        tree.zxid = epoch << 32
        self.term += 1
        self.members[winner].tree = tree
        self.members[winner].role = .leading
        let name = self.members[winner].name
        notes.append("\(name) is elected leader, epoch \(epoch), \(self.znodeCount(of: tree)) znodes")
        for index in electors where index != winner {
            self.takeOver(tree, from: winner, at: index, &harms)
        }
    }

    private func vote(of index: Int) -> (Int64, Int64, Int) {
        let tree = self.members[index].tree
        return (tree?.epoch ?? 0, tree?.zxid ?? 0, self.members[index].id)
    }

    /// Ends a member's attempt to follow the leader.
    mutating func join(_ index: Int, life: Int, term: Int, _ notes: inout [String], _ harms: inout [String]) {
        guard
            term == self.term, let leader = self.leader, let tree = self.members[leader].tree,
            self.members[index].process.life == life, self.members[index].process.isReachable,
            self.members[index].role == .looking
        else {
            return
        }
        let name = self.members[index].name
        if let own = self.members[index].tree, own.epoch > tree.epoch {
            notes.append(
                "\(name) cannot follow \(self.members[leader].name): its epoch \(own.epoch) is above \(tree.epoch)"
            )
            return
        }
        self.takeOver(tree, from: leader, at: index, &harms)
        notes.append("\(name) follows \(self.members[leader].name) with \(self.znodeCount(of: tree)) znodes")
    }

    // MARK: Loss

    static let loss = "the ensemble's znodes are lost: no member has them any more"

    /// Whether any member still has the ensemble's original data.
    var hasOriginalData: Bool {
        self.members.contains { $0.tree?.history == Tree.original }
    }

    private mutating func newHistory(at winner: Int, _ harms: inout [String]) -> Tree {
        self.histories += 1
        let holders = self.members.filter { $0.tree?.history == Tree.original }.map(\.name.text)
        if !holders.isEmpty {
            harms.append(
                "\(self.members[winner].name) starts serving an empty history, while "
                    + "\(holders.joined(separator: ", ")) still holds \(self.znodes) znodes"
            )
        }
        return Tree(epoch: 0, zxid: 0, history: self.histories, content: 0)
    }

    private mutating func takeOver(_ tree: Tree, from leader: Int, at index: Int, _ harms: inout [String]) {
        let own = self.members[index].tree
        let name = self.members[index].name
        self.members[index].tree = tree
        self.members[index].role = .following
        guard let own, own.history == Tree.original else {
            return
        }
        if tree.history != own.history {
            let lost = self.znodes
            harms.append(
                "\(name) is truncated to the empty history of \(self.members[leader].name): \(lost) znodes lost"
            )
            if !self.hasOriginalData {
                harms.append(Self.loss)
            }
        } else if tree.content < own.content {
            harms.append(
                "\(name) is truncated to the older data of \(self.members[leader].name): "
                    + "\(own.content - tree.content) transactions lost"
            )
        }
    }
}
