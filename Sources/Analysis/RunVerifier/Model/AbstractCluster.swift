// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// An abstract cluster of at most sixteen nodes in 32 bytes: their processes, data and leadership.
///
/// Each node takes sixteen bits. The rules are the simulator's (`Ensemble`, `BrokerGroup`) without durations. An
/// election needs a majority of the voters and chooses the highest (epoch, content, id). An empty member votes like any
/// other. A joining member adopts the leader's data unless its own epoch is higher. Starting brokers need a quorum, but
/// running ones do not.
struct AbstractCluster: Hashable, BitwiseCopyable, Sendable {
    static let capacity = 16

    var nodes = SIMD16<UInt16>(repeating: 0)

    subscript(index: Int) -> NodeState {
        get { NodeState(bits: self.nodes[index]) }
        set { self.nodes[index] = newValue.bits }
    }

    var spread: UInt64 {
        let words = unsafeBitCast(self.nodes, to: SIMD4<UInt64>.self)
        return spreadBits(words[0] ^ spreadBits(words[1] ^ spreadBits(words[2] ^ spreadBits(words[3]))))
    }
}

/// One node: its process, its network link and its role-specific state.
struct NodeState: Hashable, BitwiseCopyable, Sendable {
    enum Phase: UInt16, Hashable, Sendable {
        case down
        /// Running, and its port is still closed.
        case starting
        case up
    }

    enum Role: UInt16, Hashable, Sendable {
        case looking
        case following
        case leading
    }

    var bits: UInt16

    init(bits: UInt16 = 0) {
        self.bits = bits
    }

    private func field(_ shift: UInt16, _ width: UInt16) -> UInt16 {
        (self.bits >> shift) & ((1 << width) - 1)
    }

    private mutating func set(_ shift: UInt16, _ width: UInt16, to value: UInt16) {
        let mask: UInt16 = ((1 << width) - 1) << shift
        self.bits = (self.bits & ~mask) | ((value << shift) & mask)
    }

    var phase: Phase {
        get { Phase(rawValue: self.field(0, 2)) ?? .down }
        set { self.set(0, 2, to: newValue.rawValue) }
    }

    /// Whether it is unreachable for both the engine and its peers.
    var isCut: Bool {
        get { self.field(2, 1) == 1 }
        set { self.set(2, 1, to: newValue ? 1 : 0) }
    }

    /// For a member, whether its disk has data.
    var holdsData: Bool {
        get { self.field(3, 1) == 1 }
        set { self.set(3, 1, to: newValue ? 1 : 0) }
    }

    /// Whether its data descends from an empty member instead of the original history.
    var isForked: Bool {
        get { self.field(4, 1) == 1 }
        set { self.set(4, 1, to: newValue ? 1 : 0) }
    }

    /// For a dedicated KRaft controller, whether its disk was wiped and it has not caught up.
    ///
    /// It shares the bit of `isForked`.
    var isEmptied: Bool {
        get { self.isForked }
        set { self.isForked = newValue }
    }

    /// The epoch, saturating at ``lastEpoch``.
    ///
    /// Only the order of epochs matters, and those that are compared are close together.
    var epoch: UInt16 {
        get { self.field(5, 3) }
        set { self.set(5, 3, to: Swift.min(newValue, Self.lastEpoch)) }
    }

    static let lastEpoch: UInt16 = 3

    /// For a broker, whether its first, second or third replica has left its ISR.
    ///
    /// It shares the bits of `epoch`.
    subscript(isBehind rank: Int) -> Bool {
        get { self.field(5 + UInt16(rank), 1) == 1 }
        set { self.set(5 + UInt16(rank), 1, to: newValue ? 1 : 0) }
    }

    /// How much of the data from before the run it holds: none, all but the last write, or all.
    var content: UInt16 {
        get { self.field(8, 2) }
        set { self.set(8, 2, to: newValue) }
    }

    /// For a broker or KRaft controller, whether it is preferred as the controller while it runs.
    ///
    /// It shares the lower bit of `content`.
    var isPreferredController: Bool {
        get { self.field(8, 1) == 1 }
        set { self.set(8, 1, to: newValue ? 1 : 0) }
    }

    /// For a broker, stored in the bit of ``holdsData``.
    var hasOfflineDirectory: Bool {
        get { self.holdsData }
        set { self.holdsData = newValue }
    }

    /// For a broker, stored in the bit of ``isForked``.
    var isDiskFull: Bool {
        get { self.isForked }
        set { self.isForked = newValue }
    }

    /// For a broker, whether the metadata lists it as alive.
    ///
    /// It uses the upper bit of ``content``.
    var isListed: Bool {
        get { self.field(9, 1) == 1 }
        set { self.set(9, 1, to: newValue ? 1 : 0) }
    }

    /// For a broker, whether it was killed and its ZooKeeper session has not expired.
    ///
    /// It uses the lower bit of ``role``.
    var hasStaleSession: Bool {
        get { self.field(10, 1) == 1 }
        set { self.set(10, 1, to: newValue ? 1 : 0) }
    }

    /// For a KRaft controller, whether it cannot reach the other controllers.
    ///
    /// It uses the upper bit of ``role``.
    var isIsolated: Bool {
        get { self.field(11, 1) == 1 }
        set { self.set(11, 1, to: newValue ? 1 : 0) }
    }

    var role: Role {
        get { Role(rawValue: self.field(10, 2)) ?? .looking }
        set { self.set(10, 2, to: newValue.rawValue) }
    }

    /// Whether an action of the run took it down.
    var isDownByUs: Bool {
        get { self.field(12, 1) == 1 }
        set { self.set(12, 1, to: newValue ? 1 : 0) }
    }

    /// Whether an action of the run started it with an empty disk, or with stale data beside an empty member.
    var isEmptyByUs: Bool {
        get { self.field(13, 1) == 1 }
        set { self.set(13, 1, to: newValue ? 1 : 0) }
    }

    /// Whether data was lost or forked here by an election in which a member that we started voted, or by our wiping
    /// its last copy.
    var isHarmedByUs: Bool {
        get { self.field(14, 1) == 1 }
        set { self.set(14, 1, to: newValue ? 1 : 0) }
    }

    /// For a broker or a dedicated KRaft controller, whether its disk lacks committed records.
    ///
    /// A member has ``content`` for that, and ``abstractedBit`` in this place.
    var lacksCommitted: Bool {
        get { self.field(15, 1) == 1 }
        set { self.set(15, 1, to: newValue ? 1 : 0) }
    }

    var isReachable: Bool {
        self.phase == .up && !self.isCut
    }

    static let visibleBits: UInt16 = 0x8fff
    /// The bits for whether it runs and whether it is reachable.
    static let processBits: UInt16 = 0x0007
    /// The state that the monitor of a broker or a controller depends on: the process, its link, and ``isIsolated``.
    static let monitoredBits: UInt16 = 0x0807
    static let cutBit: UInt16 = 0x0004
    static let diskFullBit: UInt16 = 0x0010
    /// The bits of ``isEmptied`` and ``lacksCommitted``.
    static let logBits: UInt16 = 0x8010
    static let roleBits: UInt16 = 0x0c00
    static let followingBit: UInt16 = 0x0400
    /// The `content` of a member that has all data from before the run.
    static let wholeContent: UInt16 = 2

    /// The bits that a probe can observe, which exclude the blame bits.
    var visible: UInt16 {
        self.bits & Self.visibleBits
    }

    mutating func empty() {
        self.holdsData = false
        self.isForked = false
        self.epoch = 0
        self.content = 0
    }
}
