// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Decides whether a voter that says "not currently serving requests" is a leader with `leaderServes=no`.
///
/// Such a leader answers every four-letter word exactly like a member that is looking for a leader. A serving follower proves
/// that a leader exists, so the leader is found by excluding the other voters.
package enum HiddenLeader: Hashable, Sendable {
    /// The member does not lead.
    case no
    /// Every other voter is excluded. The index is that of the follower with the newest transaction.
    case yes(follower: Int)
    /// The leader is this member or one of the other voters at `rivals`.
    case ambiguous(follower: Int, rivals: [Int])

    /// Decides from the answers of all other voters to `srvr`.
    package init(otherVoters answers: [FourLetterAnswer]) {
        var followers: [(index: Int, zxid: Zxid)] = []
        var rivals: [Int] = []
        for (index, answer) in answers.enumerated() where answer != .refused {
            switch answer.summary {
            case let summary? where summary.mode == .leader:
                self = .no
                return
            case let summary? where summary.mode == .follower: followers.append((index, summary.zxid))
            case let summary? where summary.mode.isServing != nil: break
            default: rivals.append(index)
            }
        }
        // A follower whose leader cannot have a majority is about to notice that.
        let majority = (answers.count + 1) / 2 + 1
        guard let newest = followers.max(by: { $0.zxid < $1.zxid }), 1 + followers.count + rivals.count >= majority
        else {
            self = .no
            return
        }
        self = rivals.isEmpty ? .yes(follower: newest.index) : .ambiguous(follower: newest.index, rivals: rivals)
    }
}

extension FourLetterAnswer {
    /// The parsed answer to `srvr`, or `nil` if there is none.
    var summary: ServerSummary? {
        guard case .text(let text) = self else { return nil }
        return try? ServerSummary(parsing: text)
    }
}
