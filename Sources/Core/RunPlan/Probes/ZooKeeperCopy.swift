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

    /// Whether its last record is known; otherwise only its history's times can show a risk.
    package var hasKnownEnd: Bool { self.zxid != nil && self.epoch != nil }

    private var position: Int64 { self.zxid ?? (self.epoch ?? 0) << 32 }

    /// Describes a copy that leads or may be elected, although it lacks the records of another, or of the named one.
    package static func risk(among copies: [ZooKeeperCopy], to name: String? = nil) -> DataRisk? {
        let ranked = copies.sorted { $0.isNewer(than: $1) }
        let serving = ranked.filter { $0.isVoter && $0.isServing }
        let candidates = serving.isEmpty ? ranked.filter(\.isVoter) : serving
        for copy in candidates {
            for other in ranked where other.name != copy.name && !other.isServing && other.name == name ?? other.name {
                if let reason = copy.reasonToLackRecords(of: other, isNewestVoter: copy == candidates.first) {
                    let cause = copy.isServing ? "the quorum" : "the election"
                    return DataRisk(
                        copy.isServing ? .staleQuorum : .staleElection,
                        to: [copy.name, other.name],
                        because: "\(cause) of \(copy.name) would erase data on \(other.name), because \(reason)"
                    )
                }
            }
        }
        return nil
    }

    private func reasonToLackRecords(of other: ZooKeeperCopy, isNewestVoter: Bool) -> String? {
        if let first = self.firstTime, let last = other.lastTime, first > last {
            return "it began a new history after that member's last write"
        }
        let epochs = Order(self.epoch, other.epoch)
        // A member that has received a snapshot has no log, and so no time, until the next write.
        if self.firstTime != nil, other.firstTime == nil, other.lastTime == nil, epochs == .later {
            return "its history began with an empty tree, and may not include that member's"
        }
        switch (Order(other.zxid, self.zxid), epochs) {
        case (.later, .later): return "it has a later epoch but a shorter history"
        case (.later, _) where isNewestVoter && !other.isVoter: return "that observer has later records, and no vote"
        case (.later, _), (.notLater, _): return nil
        // This is no evidence of a risk. A start without an approval needs `hasKnownEnd`.
        case (.unknown, _): return nil
        }
    }

    private enum Order {
        case later
        case notLater
        case unknown

        init(_ one: Int64?, _ other: Int64?) {
            guard let one, let other else {
                self = .unknown
                return
            }
            self = one > other ? .later : .notLater
        }
    }
}
