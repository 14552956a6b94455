// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// What of a world can still make a difference to a run, and to what is proved of it.
struct RelevanceMask: Hashable, Sendable {
    /// The bits of each node that are kept.
    var bits: SIMD16<UInt16>
    /// What is kept as long as a member runs that our act started with an empty disk: what comes of that may come out late.
    var whileOursAreEmpty: SIMD16<UInt16>
    /// What is set in its place: that the data of a member has been forgotten.
    var marks = SIMD16<UInt16>(repeating: 0)

    static let everything = RelevanceMask(
        bits: SIMD16(repeating: .max),
        whileOursAreEmpty: SIMD16(repeating: .max)
    )

    func settled(_ world: AbstractCluster) -> AbstractCluster {
        let isOurs = (0..<AbstractCluster.capacity).contains { world[$0].isEmptyByUs }
        var settled = world
        settled.nodes &= isOurs ? self.bits | self.whileOursAreEmpty : self.bits
        if !isOurs {
            settled.nodes |= self.marks
        }
        return settled
    }
}

extension NodeState {
    /// Which replicas of a broker are in sync.
    static let replicaBits: UInt16 = 0x00e0
    static let downByUsBit: UInt16 = 1 << 12
    /// All that a member holds on its disk.
    static let diskBits: UInt16 = 0x03f8
    /// What it holds does not matter any more, and was forgotten.
    static let forgottenBit: UInt16 = 1 << 15

    var isDataForgotten: Bool {
        self.bits & Self.forgottenBit != 0
    }
}
