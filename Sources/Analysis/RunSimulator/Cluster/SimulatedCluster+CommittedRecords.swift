// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Brokers and KRaft controllers whose disks lack committed records.
extension SimulatedCluster {
    mutating func cutLogs() {
        for (index, broker) in self.cluster.brokers.enumerated() where broker.data == .shortLog {
            self.change(.broker(index)) { $0.lacksCommitted = true }
        }
        for (index, host) in self.cluster.hosts.enumerated() where host.data == .restored {
            self.change(.host(index)) { $0.lacksCommitted = true }
        }
    }

    /// The last record that the daemon has seen the quorum commit, while a voter was restored without it.
    var committedPosition: QuorumPosition? {
        self.ensemble.committed.map(QuorumPosition.transaction)
            ?? (self.hosts.contains(where: \.lacksCommitted) ? .record(epoch: 1, offset: 1) : nil)
    }

    /// The record that a quorum reports after it was elected without that one.
    var stalePosition: QuorumPosition? {
        self.ensemble.staleElection.map { .transaction(zxid: $0.upperBound) }
            ?? (self.isMetadataStale ? .record(epoch: 2, offset: 0) : nil)
    }

    /// Whether a node that is down could come to lead without committed records.
    func couldDiscardCommitted(_ place: Place) -> Bool {
        switch place {
        case .member(let index):
            let content = self.ensemble.members[index].tree?.content ?? 0
            return !self.ensemble.hasQuorum && self.ensemble.committed.map { content < $0 } == true
        case .host(let index):
            return (self.hosts[index].lacksCommitted || self.hosts[index].hasLostLog) && self.controllers.leader == nil
        case .broker(let index): return !self.truncatedBrokers(ifStarted: index).isEmpty
        }
    }

    private func truncatedBrokers(ifStarted index: Int) -> [NodeName] {
        let followers = self.group.brokers[index].process.lacksCommitted ? self.group.followers(ifStarted: index) : []
        return followers.map { self.group.brokers[$0] }.filter { !$0.process.lacksCommitted }.map(\.name)
    }

    /// A broker that registers copies the missing records from the leaders, or leads without them.
    mutating func settleShortLog(of index: Int) {
        if case let others = self.truncatedBrokers(ifStarted: index), !others.isEmpty {
            let name = self.group.brokers[index].name
            self.record(
                [],
                ["\(name) leads with a short log, and committed records are truncated on \(others.abbreviatedList)"]
            )
        }
        self.group.brokers[index].process.lacksCommitted = false
    }

    /// Restored controllers copy the missing records from their leader, or elect one that lacks them too.
    mutating func settleRestoredControllers() {
        guard self.hosts.contains(where: \.lacksCommitted), self.controllers.leader != nil else {
            return
        }
        let voting = self.controllers.voters.filter(\.votes)
        let isStale = voting.allSatisfy { $0.process.lacksCommitted || $0.process.hasLostLog }
        if isStale, !self.isMetadataStale {
            self.isMetadataStale = true
            self.record([], ["the controllers elect a leader that lacks committed records"])
        }
        for voter in voting {
            self.change(voter.place) { [isStale = self.isMetadataStale] in $0.lacksCommitted = isStale }
        }
    }
}
