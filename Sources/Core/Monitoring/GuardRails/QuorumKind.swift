// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
import RunPlan
import RunVocabulary

/// A kind of quorum that the guard rails know.
///
/// The raw value is the role of its voters.
package enum QuorumKind: String, Hashable, Sendable, CaseIterable {
    case zookeeper
    case kraft = "kraft_controller"

    /// The probe that asks a voter directly whether it serves in a quorum.
    package var question: ProbeRequest.Question {
        switch self {
        case .zookeeper: .zookeeper([.srvr])
        case .kraft: .kafka([.quorum])
        }
    }

    func voters(in inventory: Inventory) -> [NodeName] {
        inventory.nodes.filter { $0.isVoter && $0.roles.contains(self.rawValue) }.map(\.name)
    }
}
