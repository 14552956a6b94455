// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The impact on the cluster's clients, from the start of a simulation until the cluster has settled.
package struct ClientImpact: Hashable, Sendable {
    /// The total time for which ZooKeeper had no leader, or a declared quorum was lost.
    package private(set) var leaderless = Milliseconds(0)
    /// The total time for which some partition had no running replica.
    package private(set) var offline = Milliseconds(0)
    /// The peak number of such partitions.
    package private(set) var peakOffline = 0
    /// The state after the cluster has settled: whether it lacks a leader, and how many partitions are offline.
    package private(set) var endsLeaderless = false
    package private(set) var endsOffline = 0

    /// The last time at which service was restored, or `nil` if it was never interrupted.
    package private(set) var servedSince: Instant?

    private var since = Instant(milliseconds: 0)
    /// The revision of the cluster that was last examined.
    private var revision: Int?
    private var isLeaderless = false
    private var nowOffline = 0

    package init() {}

    /// Whether an outage remains after the cluster has settled.
    package var endsInOutage: Bool {
        self.endsLeaderless || self.endsOffline > 0
    }

    /// Accounts for the time up to `moment`, at which the cluster may have changed.
    mutating func take(_ clusterState: SimulatedCluster, at moment: Instant) {
        let passed = moment.elapsed(since: self.since).count
        if passed > 0 {
            self.leaderless = Milliseconds(self.leaderless.count + (self.isLeaderless ? passed : 0))
            self.offline = Milliseconds(self.offline.count + (self.nowOffline > 0 ? passed : 0))
        }
        self.since = moment
        // Scanning all partitions is the most expensive part of a simulation.
        guard self.revision != clusterState.revision else {
            return
        }
        self.revision = clusterState.revision
        let wasOut = self.endsInOutage
        self.isLeaderless =
            !clusterState.cluster.members.isEmpty && !clusterState.ensemble.hasQuorum
            || clusterState.declaredQuorums.contains(where: \.isLost)
        self.nowOffline = clusterState.group.offlineEverywhere
        self.peakOffline = max(self.peakOffline, self.nowOffline)
        self.endsLeaderless = self.isLeaderless
        self.endsOffline = self.nowOffline
        if wasOut, !self.endsInOutage {
            self.servedSince = moment
        }
    }
}
