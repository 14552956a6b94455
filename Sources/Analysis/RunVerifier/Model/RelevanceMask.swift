// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The part of a cluster state that can still affect a run or its properties.
struct RelevanceMask: Hashable, Sendable {
    /// The bits of each node that are kept.
    var bits: SIMD16<UInt16>
    /// The bits that are kept while a member that we started with an empty disk is running, because harm may show late.
    var whileOursAreEmpty: SIMD16<UInt16>
    /// The bits to set instead, which mark a member's data as abstracted away.
    var marks = SIMD16<UInt16>(repeating: 0)

    static let everything = RelevanceMask(
        bits: SIMD16(repeating: .max),
        whileOursAreEmpty: SIMD16(repeating: .max)
    )

    func settled(_ clusterState: AbstractCluster) -> AbstractCluster {
        let isOurs = (0..<AbstractCluster.capacity).contains { clusterState[$0].isEmptyByUs }
        var settled = clusterState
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
    /// The bits that describe a member's disk.
    static let diskBits: UInt16 = 0x03f8
    /// Marks a member whose data is no longer relevant and was abstracted away.
    static let abstractedBit: UInt16 = 1 << 15

    var isDataAbstracted: Bool {
        self.bits & Self.abstractedBit != 0
    }
}
