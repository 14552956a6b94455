// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One ZooKeeper member's copy of the data, as the query `disk_epoch` reports it.
package struct ZooKeeperCopy: Hashable, Sendable {
    let name: String
    let isVoter: Bool
    let isServing: Bool
    let epoch: Int64?
    let zxid: Int64?
    /// The time of its first record, if its history began with an empty tree.
    let firstTime: Int64?
    let lastTime: Int64?

    /// Takes a function that returns a numeric field of the member's result.
    package init(_ name: String, isVoter: Bool, isServing: Bool, number: (String) -> Int64?) {
        (self.name, self.isVoter, self.isServing) = (name, isVoter, isServing)
        (self.epoch, self.zxid) = (number("epoch"), number("zxid"))
        (self.firstTime, self.lastTime) = (number("first_record_time"), number("last_record_time"))
    }

    /// By the last record; ties go to the later epoch, and then to the lowest name.
    func isNewer(than other: ZooKeeperCopy) -> Bool {
        (other.position, other.epoch ?? 0, self.name) < (self.position, self.epoch ?? 0, other.name)
    }

    private var position: Int64 { self.zxid ?? (self.epoch ?? 0) << 32 }

    /// Describes a copy that leads or may be elected, although it lacks the records of another, or of the named one.
    package static func risk(among copies: [ZooKeeperCopy], to name: String? = nil) -> String? {
        let ranked = copies.sorted { $0.isNewer(than: $1) }
        let serving = ranked.filter { $0.isVoter && $0.isServing }
        let candidates = serving.isEmpty ? ranked.filter(\.isVoter) : serving
        for copy in candidates {
            for other in ranked where other.name != copy.name && !other.isServing && other.name == name ?? other.name {
                if let reason = copy.reasonToLackRecords(of: other, isNewestVoter: copy == candidates.first) {
                    let cause = copy.isServing ? "the quorum" : "the election"
                    return "\(ProblemPhrase.dataRisk): \(cause) of \(copy.name) would erase data on \(other.name), "
                        + "because \(reason)"
                }
            }
        }
        return nil
    }

    private func reasonToLackRecords(of other: ZooKeeperCopy, isNewestVoter: Bool) -> String? {
        func isGreater(_ one: Int64?, _ other: Int64?) -> Bool { one ?? .min > other ?? .max }
        if isGreater(self.firstTime, other.lastTime) {
            return "it began a new history after that member's last write"
        }
        // A member that has received a snapshot has no log, and so no time, until the next write.
        if self.firstTime != nil, other.firstTime == nil, other.lastTime == nil, isGreater(self.epoch, other.epoch) {
            return "its history began with an empty tree, and may not include that member's"
        }
        guard isGreater(other.zxid, self.zxid) else {
            return nil
        }
        if isGreater(self.epoch, other.epoch) {
            return "it has a later epoch but a shorter history"
        }
        return isNewestVoter && !other.isVoter ? "that observer has later records, and no vote" : nil
    }
}
