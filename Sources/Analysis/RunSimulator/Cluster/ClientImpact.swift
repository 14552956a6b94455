// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// What those whom the cluster serves had to bear, from the beginning of a rehearsal until the world has come to rest after it.
package struct ClientImpact: Hashable, Sendable {
    /// How long members of ZooKeeper had no leader.
    package private(set) var leaderless = Milliseconds(0)
    /// How long a partition had no replica that runs.
    package private(set) var offline = Milliseconds(0)
    /// How many such partitions there were at once.
    package private(set) var mostOffline = 0
    /// How things stand when nothing changes by itself any more: whether there is a leader, and partitions without one.
    package private(set) var endsLeaderless = false
    package private(set) var endsOffline = 0

    /// When there was a leader and a replica of everything again, for the last time; nothing when there always was.
    package private(set) var servedSince: Instant?

    private var since = Instant(milliseconds: 0)
    /// Of the world that was looked at last.
    private var revision: Int?
    private var isLeaderless = false
    private var nowOffline = 0

    package init() {}

    /// Whether somebody goes without when nothing changes by itself any more.
    package var endsInOutage: Bool {
        self.endsLeaderless || self.endsOffline > 0
    }

    /// The world may have changed at this moment.
    mutating func take(_ world: SimulatedCluster, at moment: Instant) {
        let passed = moment.elapsed(since: self.since).count
        if passed > 0 {
            self.leaderless = Milliseconds(self.leaderless.count + (self.isLeaderless ? passed : 0))
            self.offline = Milliseconds(self.offline.count + (self.nowOffline > 0 ? passed : 0))
        }
        self.since = moment
        // To look at every partition costs more than all else that happens in a rehearsal.
        guard self.revision != world.revision else {
            return
        }
        self.revision = world.revision
        let wasOut = self.endsInOutage
        self.isLeaderless = !world.cluster.members.isEmpty && !world.ensemble.hasQuorum
        self.nowOffline = world.group.servedNowhere
        self.mostOffline = max(self.mostOffline, self.nowOffline)
        self.endsLeaderless = self.isLeaderless
        self.endsOffline = self.nowOffline
        if wasOut, !self.endsInOutage {
            self.servedSince = moment
        }
    }
}
