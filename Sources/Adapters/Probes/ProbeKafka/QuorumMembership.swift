// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One node's part in the KRaft quorum, as the leader reports it.
package struct QuorumMembership: Hashable, Sendable {
    package enum Role: String, Sendable {
        case voter
        case observer
        /// It does not follow the leader's log, or the cluster uses ZooKeeper.
        case absent = "none"
    }

    /// Whether a voter is identified by its id and its metadata directory, so that a new disk has no vote.
    package var isDynamic = false
    package var role = Role.absent
    /// The directory that has the node's vote, if the node is seen to follow the leader with another one.
    package var staleDirectory: String?
}

extension QuorumMembership {
    init(of id: Int32, in quorum: DescribeQuorumRequest.Reply) {
        self.isDynamic = quorum.voters.contains { $0.directory != nil }
        let voter = quorum.voters.first { $0.id == id }
        if let voter, quorum.isInSync(voter) {
            self.role = .voter
        } else if let observer = quorum.observers.first(where: { $0.id == id && quorum.isInSync($0) }) {
            self.role = .observer
            self.staleDirectory = observer.directory == voter?.directory ? nil : voter?.directory
        }
    }
}
