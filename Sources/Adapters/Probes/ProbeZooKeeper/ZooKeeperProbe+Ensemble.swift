// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// Finds a leader with `leaderServes=no` by asking the other voters; see ``HiddenLeader``.
extension ZooKeeperProbe {
    /// Larger ensembles are not surveyed, because every member that does not serve asks all others.
    private static let voterLimit = 15
    /// A silent voter delays the report on another member by at most this long.
    private static let surveyTimeout = Duration.seconds(2)
    /// The followers of a leader that has exited stop serving within about 100 ms.
    private static let followerReaction = Duration.milliseconds(250)

    /// Merges this member's answers, and asks the other voters whether it is the leader if it runs without serving.
    ///
    /// The leader's zxid, node count and cluster id are then read from its most advanced follower.
    package func report(
        from answers: ZooKeeperAnswers,
        otherVoters: [ZooKeeperProbe],
        using prober: SocketProber
    ) async -> ZooKeeperReport {
        var report = ZooKeeperReport(merging: answers)
        guard answers.refusesClients, (1..<Self.voterLimit).contains(otherVoters.count) else { return report }
        var survey = await self.survey(otherVoters, using: prober)
        if survey.verdict != .no, survey.others.contains(.refused) {
            // The voter that refuses may have led until a moment ago.
            try? await Task.sleep(for: Self.followerReaction)
            survey = await self.survey(otherVoters, using: prober)
        }
        let follower: Int
        switch survey.verdict {
        case .no: return report
        case .yes(let index):
            guard await self.leadsByAdminServer(using: prober) != false else { return report }
            follower = index
        case .ambiguous(let index, let rivals):
            guard let leads = await self.leadsByAdminServer(using: prober) else {
                let addresses = rivals.map { "\(otherVoters[$0].address):\(otherVoters[$0].clientPort)" }
                report.answered = true
                report.serving = nil
                report.problems.append(
                    "the member serves no clients, but a follower does: the leader is this member (with leaderServes=no) or "
                        + "\(addresses.joined(separator: " or ")); configure the port 'admin' (AdminServer) to distinguish them"
                )
                return report
            }
            guard leads else { return report }
            follower = index
        }
        let id =
            answers.clusterID == nil ? nil : await otherVoters[follower].ask([.clusterID], using: prober).clusterID
        report = ZooKeeperReport(
            merging: ZooKeeperAnswers(srvr: survey.others[follower], disk: answers.disk, clusterID: id)
        )
        report.mode = .leader
        report.version = nil
        report.averageLatencyMilliseconds = nil
        if answers.mntr != nil {
            report.problems.append("mntr: a leader with leaderServes=no does not answer it")
        }
        return report
    }

    /// Sends `srvr` to all voters at once, and stops as soon as one says that it leads.
    private func survey(
        _ others: [ZooKeeperProbe],
        using prober: SocketProber
    ) async -> (verdict: HiddenLeader, others: [FourLetterAnswer]) {
        await withTaskGroup(of: (Int, FourLetterAnswer).self) { group in
            for (index, voter) in (others + [self]).enumerated() {
                group.addTask { (index, await voter.brief.sendWord(.srvr, using: prober)) }
            }
            var answers = [FourLetterAnswer](repeating: .empty, count: others.count)
            for await (index, answer) in group {
                let isOwn = index == others.count
                guard isOwn ? answer == .notServing : answer.summary?.mode != .leader else {
                    group.cancelAll()
                    return (.no, [])
                }
                if !isOwn { answers[index] = answer }
            }
            return (HiddenLeader(otherVoters: answers), answers)
        }
    }

    /// Whether the AdminServer, which `leaderServes=no` does not affect, says that this member leads; `nil` without its answer.
    private func leadsByAdminServer(using prober: SocketProber) async -> Bool? {
        switch await self.command(.zabState, using: prober) {
        case .object(let json): (try? ZabState(json)).map { $0.isBroadcasting && $0.isLeader == true }
        case .notServing: false
        default: nil
        }
    }

    private var brief: ZooKeeperProbe {
        var probe = self
        probe.timeout = min(self.timeout, Self.surveyTimeout)
        return probe
    }
}

extension ZooKeeperAnswers {
    /// Whether the member runs and accepts no clients.
    package var refusesClients: Bool {
        if case .failed(let error) = self.clusterID, error.reason == .sessionRefused { return true }
        return self.srvr == .notServing || self.mntr == .notServing
    }
}
