// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore

/// The states that one shard has found for another between two exchanges.
struct FrontierBatch: Sendable {
    /// A state, identified by the sender's numbers for its run state and cluster state.
    struct FrontierState: BitwiseCopyable, Sendable {
        var runState: UInt32
        var clusterState: UInt32
        var parent: UInt32
        var price: UInt16
        var choice: UInt16
    }

    /// The run states that are sent for the first time.
    var runStates: [(fingerprint: StateFingerprint, runState: RunSearchState)] = []
    var clusterStates: ContiguousArray<AbstractCluster> = []
    var letters: ContiguousArray<FrontierState> = []
}

/// A shard's outgoing batches, and its mapping of other shards' numbers.
///
/// Each shard numbers run states and cluster states independently. Each is sent in full once, and by number afterwards.
struct FrontierOutbox: Sendable {
    private struct RemoteShard: Sendable {
        var owner: Int
        var number: UInt32
    }

    private var out: [FrontierBatch]
    /// The run states of other shards, in the order in which this shard found them.
    private var unexpectedOnes: ContiguousArray<RemoteShard> = []
    private var introduced: [UInt32]
    /// The number under which each cluster state was sent, by receiver and local number.
    private var sentClusterStates: [ContiguousArray<UInt32>]
    private var introducedClusterStates: [UInt32]
    /// The local number, by sender and the sender's number.
    private var knownRunStates: [ContiguousArray<UInt32>]
    private var knownClusterStates: [ContiguousArray<UInt32>]

    init(_ partCount: Int) {
        self.out = [FrontierBatch](repeating: FrontierBatch(), count: partCount)
        self.introduced = [UInt32](repeating: 0, count: partCount)
        self.sentClusterStates = [ContiguousArray<UInt32>](repeating: [], count: partCount)
        self.introducedClusterStates = [UInt32](repeating: 0, count: partCount)
        self.knownRunStates = self.sentClusterStates
        self.knownClusterStates = self.sentClusterStates
    }

    // MARK: Sending

    /// Sends a run state to its owner, and returns its local number.
    mutating func introduce(_ runState: RunSearchState, _ fingerprint: StateFingerprint, to owner: Int) -> UInt32 {
        self.out[owner].runStates.append((fingerprint, runState))
        self.unexpectedOnes.append(RemoteShard(owner: owner, number: self.introduced[owner]))
        self.introduced[owner] += 1
        return UInt32(self.unexpectedOnes.count - 1)
    }

    mutating func post(
        to runState: UInt32,
        _ clusterState: UInt32,
        _ known: AbstractCluster,
        parent: Int,
        price: UInt16,
        _ choice: Int
    ) {
        let unexpected = self.unexpectedOnes[Int(runState)]
        let owner = unexpected.owner
        while self.sentClusterStates[owner].count <= Int(clusterState) {
            self.sentClusterStates[owner].append(.max)
        }
        if self.sentClusterStates[owner][Int(clusterState)] == .max {
            self.sentClusterStates[owner][Int(clusterState)] = self.introducedClusterStates[owner]
            self.introducedClusterStates[owner] += 1
            self.out[owner].clusterStates.append(known)
        }
        let letter = FrontierBatch.FrontierState(
            runState: unexpected.number,
            clusterState: self.sentClusterStates[owner][Int(clusterState)],
            parent: UInt32(parent),
            price: price,
            choice: UInt16(choice)
        )
        self.out[owner].letters.append(letter)
    }

    mutating func takeMail(for part: Int) -> FrontierBatch {
        defer { self.out[part] = FrontierBatch() }
        return self.out[part]
    }

    // MARK: Receiving

    mutating func know(_ runState: UInt32, from other: Int) {
        self.knownRunStates[other].append(runState)
    }

    mutating func know(clusterState: UInt32, from other: Int) {
        self.knownClusterStates[other].append(clusterState)
    }

    func read(_ letter: FrontierBatch.FrontierState, from other: Int) -> (runState: UInt32, clusterState: UInt32) {
        (self.knownRunStates[other][Int(letter.runState)], self.knownClusterStates[other][Int(letter.clusterState)])
    }
}
