// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The merged result of probing one member.
///
/// `nil` always means unknown. A timeout, a command that is not whitelisted, or a disabled AdminServer never yields
/// `false`. A refused connection to the client port does.
package struct ZooKeeperReport: Hashable, Sendable {
    package enum Data: String, Hashable, Sendable {
        case intact
        case lost
        case damaged
        /// The disk was not checked, or the check failed.
        case unknown
    }

    /// Whether the member responded.
    ///
    /// This is `false` only if its client port refused every connection.
    package var answered: Bool?
    /// Whether the member reports that it accepts reads and writes.
    package var serving: Bool?
    package var mode: ServerMode?
    /// The zxid that the running server reported, or else the one on its disk.
    package var zxid: Zxid?
    /// Whether there may be transactions after ``zxid``, as when the end of a log could not be read.
    package var isZxidLowerBound = false
    /// The epoch that this member would vote with: the one on its disk, or else that of its last transaction.
    package var epoch: Int64?
    package var data = Data.unknown
    package var origin = ZooKeeperDiskState.Origin.unknown
    /// The time of the last transaction on its disk, in Unix milliseconds.
    package var lastRecordTime: Int64?
    package var clusterID: String?
    /// On the leader only.
    package var syncedFollowers: Int?
    /// The configured voters.
    package var quorumSize: Int?
    package var version: String?
    package var nodeCount: Int?
    /// The server's own average, in milliseconds.
    package var averageLatencyMilliseconds: Double?
    /// The failed checks and the contradictions.
    ///
    /// Empty if there are none.
    package var problems: [String] = []

    /// The outcomes of the connections to the client port that have failed without being refused.
    package var failures: [SocketReply.Outcome] = []

    /// The problems in one sentence, or `nil`.
    package var problem: String? {
        self.problems.isEmpty ? nil : self.problems.joined(separator: "; ")
    }

    /// Merges the answers, independently of their order.
    package init(merging answers: ZooKeeperAnswers) {
        var clientPort: [Evidence] = []
        if let srvr = answers.srvr { clientPort.append(self.take(srvr, of: .srvr)) }
        if let mntr = answers.mntr { clientPort.append(self.take(mntr, of: .mntr)) }
        if let clusterID = answers.clusterID { clientPort.append(self.take(clusterID)) }
        let admin = answers.zabState.map { self.take($0, statistics: answers.statistics) } ?? Evidence()
        if let disk = answers.disk { self.take(disk) }
        self.conclude(clientPort: clientPort, admin: admin)
    }
}

// MARK: Evidence from each answer

extension ZooKeeperReport {
    private struct Evidence {
        var answered: Bool?
        var serving: Bool?
    }

    private mutating func take(_ answer: FourLetterAnswer, of word: FourLetterWord) -> Evidence {
        switch answer {
        case .text(let text):
            do throws(UnreadableAnswer) {
                let serving = word == .mntr ? try self.takeMonitor(text) : try self.takeSummary(text)
                return Evidence(answered: true, serving: serving)
            } catch {
                self.problems.append(error.description)
                return Evidence()
            }
        case .notServing:
            return Evidence(answered: true, serving: false)
        case .refused:
            return Evidence(answered: false, serving: false)
        case .notPermitted:
            self.problems.append("\(word) is not permitted; add it to 4lw.commands.whitelist")
            return Evidence(answered: true)
        case .empty:
            self.problems.append("\(word): the connection was closed without an answer")
            return Evidence()
        case .garbage(let what):
            self.problems.append("\(word): invalid ZooKeeper response: \(what)")
            return Evidence()
        case .unknown(let outcome):
            self.problems.append("\(word): \(outcome)")
            self.failures.append(outcome)
            return Evidence()
        }
    }

    private mutating func takeSummary(_ text: String) throws(UnreadableAnswer) -> Bool? {
        let summary = try ServerSummary(parsing: text)
        self.mode = summary.mode
        self.version = summary.version
        self.nodeCount = summary.nodeCount
        self.averageLatencyMilliseconds = summary.averageLatencyMilliseconds
        self.takeLive(summary.zxid)
        return summary.mode.isServing
    }

    private mutating func takeMonitor(_ text: String) throws(UnreadableAnswer) -> Bool? {
        let monitor = try ServerMonitor(parsing: text)
        self.mode = self.mode ?? monitor.mode
        self.version = self.version ?? monitor.version
        self.nodeCount = monitor.nodeCount ?? self.nodeCount
        self.averageLatencyMilliseconds = monitor.averageLatencyMilliseconds ?? self.averageLatencyMilliseconds
        self.syncedFollowers = monitor.syncedFollowers
        self.quorumSize = monitor.quorumSize
        // Before the broadcast phase, a member answers but does not serve yet.
        return monitor.isBroadcasting == false ? false : monitor.mode.isServing
    }

    private mutating func take(_ answer: ZooKeeperAnswers.ClusterID) -> Evidence {
        switch answer {
        case .found(let id):
            self.clusterID = id
            return Evidence(answered: true, serving: true)
        case .absent(let missing):
            self.problems.append("cluster_id: \(missing.summary); \(missing.fix)")
            return Evidence(answered: true, serving: true)
        case .failed(let error):
            switch error.reason {
            case .connection(.refused): return Evidence(answered: false, serving: false)
            case .readOnlyServer: return Evidence(answered: true, serving: false)
            default:
                self.problems.append("cluster_id: \(error)")
                if case .connection(let outcome) = error.reason { self.failures.append(outcome) }
                return Evidence()
            }
        }
    }

    /// A refused or silent AdminServer is no evidence: it can be switched off while the member serves.
    private mutating func take(_ answer: AdminAnswer, statistics: AdminAnswer?) -> Evidence {
        switch answer {
        case .object(let json):
            do throws(UnreadableAnswer) {
                let state = try ZabState(json)
                if let zxid = state.lastZxid { self.takeLive(zxid) }
                guard state.phase.isEmpty, let statistics else {
                    return Evidence(answered: true, serving: state.isBroadcasting)
                }
                return Evidence(answered: true, serving: self.servesWithoutPhase(statistics))
            } catch {
                self.problems.append(error.description)
                return Evidence()
            }
        case .notServing:
            return Evidence(answered: true, serving: false)
        case .commandFailed(let text):
            self.problems.append("zabstate: \(text)")
            return Evidence(answered: true)
        case .refused:
            self.problems.append("zabstate: the AdminServer's port refuses connections; check that it is enabled")
            return Evidence()
        case .garbage(let what):
            self.problems.append("zabstate: invalid AdminServer response: \(what)")
            return Evidence()
        case .unknown(let outcome):
            self.problems.append("zabstate: \(outcome)")
            return Evidence()
        }
    }

    /// Distinguishes a standalone server from a member without a quorum.
    ///
    /// Both have an empty `zabstate`.
    private mutating func servesWithoutPhase(_ statistics: AdminAnswer) -> Bool? {
        if statistics == .notServing { return false }
        guard case .object(let json) = statistics, let mode = try? AdminStatistics(json).mode else {
            self.problems.append(
                "zabstate: the state is empty, and server_stats does not say if the server is standalone"
            )
            return nil
        }
        self.mode = self.mode ?? mode
        return mode.isServing
    }

    private mutating func takeLive(_ zxid: Zxid) {
        self.zxid = max(self.zxid ?? zxid, zxid)
        self.epoch = self.zxid?.epoch
    }

    private mutating func take(_ disk: ZooKeeperDiskState) {
        switch disk.verdict {
        case .intact: self.data = .intact
        case .lost: self.data = .lost
        case .damaged(let reason):
            self.data = .damaged
            self.problems.append("disk: \(reason)")
        case .unknown(let reason):
            self.data = .unknown
            self.problems.append("disk: \(reason)")
        }
        (self.origin, self.lastRecordTime) = (disk.origin, disk.lastRecordTime)
        if self.zxid == nil, let last = disk.lastZxid {
            self.zxid = last.value
            self.isZxidLowerBound = !last.isExact
        }
        // A running member has at least the epoch of its last transaction, even if the disk showed an older one a
        // moment before.
        self.epoch = [disk.currentEpoch, self.zxid?.epoch].compactMap { $0 }.max()
    }

    // MARK: Conclusion

    private mutating func conclude(clientPort: [Evidence], admin: Evidence) {
        let all = clientPort + [admin]
        if all.contains(where: { $0.answered == true }) {
            self.answered = true
        } else if !clientPort.isEmpty, clientPort.allSatisfy({ $0.answered == false }) {
            self.answered = false
        }

        let claims = Set(all.compactMap(\.serving))
        let refusals = clientPort.filter { $0.answered == false }.count
        if claims.count > 1 {
            self.problems.append("the responses disagree on whether the member is serving; it is changing state")
        } else if refusals > 0, clientPort.contains(where: { $0.answered == nil }) {
            // One connection was refused and another timed out, which suggests a firewall or a process that is exiting.
            self.problems.append("the client port refused one connection and did not respond on another")
        } else {
            self.serving = claims.first
        }
    }
}
