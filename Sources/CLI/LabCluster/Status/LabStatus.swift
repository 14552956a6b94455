// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ProbeZooKeeper

/// The status of the lab, by member.
package struct LabStatus: Hashable, Sendable {
    package struct Member: Hashable, Sendable {
        package var name: String
        package var address: String
        package var zooKeeper: ProcessState
        package var sshd: ProcessState
        package var answer: MemberAnswer
        /// The data that a session on this member read, or `nil` if it could not be read.
        package var tree: Tree?
        /// `nil` if the disk was not examined.
        package var disk: ZooKeeperDiskState?
    }

    /// A comparison of a member's znodes with those that were written.
    package struct Tree: Hashable, Sendable {
        package var znodes: Int
        package var digest: String
        package var clusterID: String?
        package var missing: Int
        package var changed: Int
        package var extra: Int

        /// Whether all written znodes are present and unchanged.
        ///
        /// Additional ones are allowed.
        package var holdsExpected: Bool { self.missing == 0 && self.changed == 0 }
    }

    package struct Broker: Hashable, Sendable {
        package var name: String
        package var address: String
        package var process: ProcessState
        package var sshd: ProcessState
        package var accepts: Bool
    }

    package enum Verdict: String, Hashable, Sendable, Codable {
        /// Everything is running and serves the written data.
        case healthy
        /// A quorum serves the written data, but some part is down.
        case degraded
        /// No quorum is serving.
        case quorumLost = "quorum_lost"
        /// The served data differs from the written data, or differs between two members.
        case dataLost = "data_lost"
    }

    package var directory: String
    package var clusterID: String
    package var expectedZnodes: Int
    package var members: [Member]
    package var brokers: [Broker]
    package var breaks: [Break]
    /// `nil` in a lab that was started without Kafka options.
    package var kafka: KafkaStatus?

    package var leaders: [Member] { self.members.filter { $0.answer.mode == .leader } }
    package var serving: [Member] { self.members.filter(\.answer.isServing) }
    package var majority: Int { self.members.count / 2 + 1 }
    package var isHealthy: Bool { self.verdict == .healthy }

    package var verdict: Verdict {
        let isKafkaWhole =
            self.brokers.allSatisfy { $0.accepts && $0.sshd.isRunning } && self.kafka?.problems.isEmpty != false
        if let kafka = self.kafka, kafka.mode != .zookeeper {
            return !kafka.hasLeader ? .quorumLost : isKafkaWhole ? .healthy : .degraded
        }
        // A leader that has just lost its followers still claims to lead for a few ticks. Only a read reveals that.
        let trees = self.serving.compactMap(\.tree)
        guard self.leaders.count == 1, self.serving.count >= self.majority, trees.count >= self.majority else {
            return .quorumLost
        }
        guard trees.allSatisfy({ $0.holdsExpected && $0.clusterID == self.clusterID }),
            Set(trees.map(\.digest)).count == 1
        else {
            return .dataLost
        }
        let isWhole =
            trees.count == self.members.count
            && self.members.allSatisfy { $0.sshd.isRunning }
            && isKafkaWhole
        return isWhole ? .healthy : .degraded
    }
}

extension ProcessState {
    package var isRunning: Bool {
        switch self {
        case .running: true
        case .frozen, .down: false
        }
    }
}

extension LabStatus.Tree {
    init(_ tree: ZnodeTree, expected: ZnodeTree) {
        self.znodes = tree.count
        self.digest = tree.digest
        self.clusterID = ZnodeTree.clusterID(in: tree)
        self.missing = expected.paths.count { tree[$0] == nil }
        self.changed = expected.paths.count { tree[$0] != nil && tree[$0] != expected[$0] }
        self.extra = tree.paths.count { expected[$0] == nil }
    }
}
