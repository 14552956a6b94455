// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The faults that can be injected into the lab.
package enum BreakMode: String, Hashable, Sendable, CaseIterable, Codable {
    case member
    case quorum
    case data
    case blackout
    case wipedAndStarted = "wiped-and-started"
    case cut
    case hang
    case disk
    case tornLog = "torn-log"
    case broker
    case cascade
    case consumer

    /// A description for the list of modes.
    package var summary: String {
        switch self {
        case .member: "kills one member; the quorum remains"
        case .quorum: "kills a majority; their data is intact"
        case .data: "kills a majority and empties their disks"
        case .blackout: "kills all members and empties the disks of a majority, so that the start order matters"
        case .wipedAndStarted:
            "is a blackout after which each emptied member has run alone, so it has files but no data"
        case .cut: "disconnects a majority from the network; they keep running but do not respond"
        case .hang: "freezes the leader's process; its host still responds"
        case .disk: "kills one member and corrupts its snapshots, so that it cannot start again"
        case .tornLog: "kills one member during a write to its log; it can recover from this"
        case .broker: "kills one broker; the ensemble stays healthy"
        case .cascade: "kills a majority of the brokers"
        case .consumer: "kills the consumer of a lab with real brokers, so that its group falls behind"
        }
    }

    /// Returns the number of members or brokers to break if the caller names none.
    func victims(of count: Int) -> Int {
        switch self {
        case .member, .hang, .disk, .tornLog, .broker, .consumer: 1
        case .quorum, .data, .blackout, .wipedAndStarted, .cut, .cascade: count / 2 + 1
        }
    }

    /// Whether it damages ZooKeeper's files.
    var needsZooKeeper: Bool { [.data, .blackout, .wipedAndStarted, .disk, .tornLog].contains(self) }
}
