// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore

/// What one part of the search has found for another between two exchanges.
struct FrontierBatch: Sendable {
    /// A state, by the numbers that the sender gave to its desk and its world when it introduced them.
    struct FrontierState: BitwiseCopyable, Sendable {
        var desk: UInt32
        var world: UInt32
        var parent: UInt32
        var price: UInt16
        var choice: UInt16
    }

    /// Those that are mentioned for the first time.
    var desks: [(fingerprint: StateFingerprint, desk: RunSearchState)] = []
    var worlds: ContiguousArray<AbstractCluster> = []
    var letters: ContiguousArray<FrontierState> = []
}

/// What a part sends, and whom it knows by the numbers of others.
///
/// Each part numbers desks and worlds by itself. A desk and a world are sent once; after that a number stands for them.
struct FrontierOutbox: Sendable {
    private struct RemoteShard: Sendable {
        var owner: Int
        var number: UInt32
    }

    private var out: [FrontierBatch]
    /// Desks of others, in the order in which this part met them.
    private var strangers: ContiguousArray<RemoteShard> = []
    private var introduced: [UInt32]
    /// By receiver and own number: the number under which a world was introduced.
    private var worldsSent: [ContiguousArray<UInt32>]
    private var worldsIntroduced: [UInt32]
    /// By sender and the sender's number: the own one.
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

    /// - Returns: what the desk is called here from now on.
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
