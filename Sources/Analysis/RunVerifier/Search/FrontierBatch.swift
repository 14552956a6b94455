// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore

/// The states that one shard has found for another between two exchanges.
struct FrontierBatch: Sendable {
    /// A state, identified by the sender's numbers for its run state and cluster state.
    struct FrontierState: BitwiseCopyable, Sendable {
        var desk: UInt32
        var world: UInt32
        var parent: UInt32
        var price: UInt16
        var choice: UInt16
    }

    /// The run states that are sent for the first time.
    var desks: [(fingerprint: StateFingerprint, desk: RunSearchState)] = []
    var worlds: ContiguousArray<AbstractCluster> = []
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
    private var strangers: ContiguousArray<RemoteShard> = []
    private var introduced: [UInt32]
    /// The number under which each cluster state was sent, by receiver and local number.
    private var worldsSent: [ContiguousArray<UInt32>]
    private var worldsIntroduced: [UInt32]
    /// The local number, by sender and the sender's number.
    private var desksKnown: [ContiguousArray<UInt32>]
    private var worldsKnown: [ContiguousArray<UInt32>]

    init(_ partCount: Int) {
        self.out = [FrontierBatch](repeating: FrontierBatch(), count: partCount)
        self.introduced = [UInt32](repeating: 0, count: partCount)
        self.worldsSent = [ContiguousArray<UInt32>](repeating: [], count: partCount)
        self.worldsIntroduced = [UInt32](repeating: 0, count: partCount)
        self.desksKnown = self.worldsSent
        self.worldsKnown = self.worldsSent
    }

    // MARK: Sending

    /// Sends a run state to its owner, and returns its local number.
    mutating func introduce(_ desk: RunSearchState, _ fingerprint: StateFingerprint, to owner: Int) -> UInt32 {
        self.out[owner].desks.append((fingerprint, desk))
        self.strangers.append(RemoteShard(owner: owner, number: self.introduced[owner]))
        self.introduced[owner] += 1
        return UInt32(self.strangers.count - 1)
    }

    mutating func post(
        to desk: UInt32,
        _ world: UInt32,
        _ known: AbstractCluster,
        parent: Int,
        price: UInt16,
        _ choice: Int
    ) {
        let stranger = self.strangers[Int(desk)]
        let owner = stranger.owner
        while self.worldsSent[owner].count <= Int(world) {
            self.worldsSent[owner].append(.max)
        }
        if self.worldsSent[owner][Int(world)] == .max {
            self.worldsSent[owner][Int(world)] = self.worldsIntroduced[owner]
            self.worldsIntroduced[owner] += 1
            self.out[owner].worlds.append(known)
        }
        let letter = FrontierBatch.FrontierState(
            desk: stranger.number,
            world: self.worldsSent[owner][Int(world)],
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

    mutating func know(_ desk: UInt32, from other: Int) {
        self.desksKnown[other].append(desk)
    }

    mutating func know(world: UInt32, from other: Int) {
        self.worldsKnown[other].append(world)
    }

    func read(_ letter: FrontierBatch.FrontierState, from other: Int) -> (desk: UInt32, world: UInt32) {
        (self.desksKnown[other][Int(letter.desk)], self.worldsKnown[other][Int(letter.world)])
    }
}
