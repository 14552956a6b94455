// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// One round of observations of a Kafka cluster.
package struct KafkaObservations: Hashable, Sendable {
    /// A broker, a KRaft controller or a ZooKeeper member.
    package struct Server: Hashable, Sendable {
        package enum Port: Hashable, Sendable {
            case open, refused, silent
        }

        package enum Storage: Hashable, Sendable {
            /// Every directory has the ids of this node and cluster.
            case own
            case empty
            case unknown
            /// It is a broker whose host could be read, but its directories are neither configured nor learned.
            case unchecked
            /// There are no directories to read, as in a pod, or in a simulation that names none.
            case unconfigured
        }

        package let name: NodeName
        /// The broker's id.
        package var id: Int32?
        package let isBroker: Bool
        package let isVoter: Bool
        /// Whether it is a ZooKeeper member whose node is also a broker, which is a server of the same name.
        package var isSecondOnNode = false
        package var port = Port.open
        /// Whether the cluster counts it as a live broker, or else as a member of its quorum.
        package var isListed: Bool?
        /// Whether the quorum itself lists this broker's id; `nil` if that is unknown, or it is not a broker.
        package var isMember: Bool?
        /// Whether it is a broker that has answered without being a member, and has not been seen as one since.
        package private(set) var isCutOff = false
        /// Whether it left a request unanswered.
        package var isUnresponsive = false
        package var service: ServiceState?
        package var isRunning: Bool?
        /// The reason that its service is not running.
        package var cause = ""
        /// The end of its previous process, if its service manager keeps restarting it.
        private(set) var lastExit: String?
        /// Whether its current process was seen serving.
        package var hasServed = false
        package var storage = Storage.unconfigured
        package var storageText = ""
        /// Whether it has its ids, and lacks the records of a partition that had some when it was last seen.
        package var lacksRecords = false
        /// A KRaft voter's copy of the metadata log, if it was read.
        package var metadataLog: MetadataLog?
        /// The result of a ZooKeeper member's query `disk_epoch`, if it has data.
        private(set) var memberDisk: [String: Fact]?
        /// A broker's logs by partition, as far as they were read because they may have no leader.
        package var logs: [String: ReplicaLog]?
        /// Whether those logs could not be listed.
        package var hasUnreadLogs = false
        /// The partitions whose ISR it has left since its port closed.
        package var leftPartitions: Set<String> = []
        package var usedPercent: Int64?
        /// The paths of its offline log directories, if it has named them.
        package var failedDirectories: [String] = []

        package init(_ name: NodeName, id: Int32? = nil, isBroker: Bool, isVoter: Bool) {
            (self.name, self.id, self.isBroker, self.isVoter) = (name, id, isBroker, isVoter)
        }

        /// Whether nothing shows that it has failed.
        package var isUp: Bool { self.port == .open && self.isListed != false && !self.isCutOff }

        /// Records whether the quorum lists this broker.
        ///
        /// A broker stays cut off while its membership is unknown, and while its requests wait for the quorum.
        package mutating func take(isMember: Bool?, answers: Bool, wasCutOff: Bool) {
            self.isMember = isMember
            self.isCutOff = self.port == .open && isMember != true && (wasCutOff || answers && isMember == false)
        }

        /// Records the result of the `service` probe.
        package mutating func take(service facts: [String: Fact]) {
            self.service = facts["state"].flatMap { ServiceState(rawValue: $0.text) }
            self.isRunning = facts["running"].map { $0 == .bool(true) }
            self.cause = (facts["cause"] ?? facts["problem"])?.text ?? ""
            self.lastExit = facts["last_exit"]?.text
        }

        /// Records the result of the `kafka_storage` probe.
        package mutating func take(storage facts: [String: Fact]) {
            let problem = facts["problem"]?.text ?? ""
            if case .strings(let lacking)? = facts["lacking_partitions"] {
                self.lacksRecords = !lacking.isEmpty
            }
            let hasData = self.lacksRecords ? .bool(true) : problem.isEmpty ? facts["has_data"] : nil
            self.storage = hasData.map { $0 == .bool(true) ? .own : .empty } ?? .unknown
            self.storageText = problem.isEmpty ? facts["details"]?.text ?? "" : problem
            if case .int(let percent)? = facts["used_percent"] {
                self.usedPercent = percent
            }
        }

        /// Records the result of the ZooKeeper probe's query `disk_epoch`.
        package mutating func take(memberDisk facts: [String: Fact]) {
            let data = facts["data"]?.text
            self.storage = data == "intact" ? .own : data == "lost" ? .empty : .unknown
            self.memberDisk = data == "intact" ? facts : nil
            self.storageText = data.map { "its data is \($0)" } ?? facts["problem"]?.text ?? ""
        }
    }

    package struct Partition: Hashable, Sendable {
        package let topic: String
        package let index: Int32
        /// -1 for none.
        package var leader: Int32
        package var replicas: [Int32]
        package var inSync: [Int32]
        /// The replicas that are in a failed log directory, or on a broker that is not listed.
        package var offline: [Int32]
        /// The replicas that a reassignment is adding; Kafka lists them before they have any records.
        package var adding: [Int32] = []
        /// The eligible leader replicas, which have left the ISR but have every committed record.
        package var eligible: [Int32] = []

        package init(
            _ topic: String,
            _ index: Int32,
            leader: Int32,
            replicas: [Int32],
            inSync: [Int32],
            offline: [Int32] = []
        ) {
            (self.topic, self.index, self.leader) = (topic, index, leader)
            (self.replicas, self.inSync, self.offline) = (replicas, inSync, offline)
        }

        package var name: String { "\(self.topic)-\(self.index)" }

        /// The replicas that can lead without losing a record.
        package var complete: [Int32] { self.inSync + self.eligible }

        /// Whether fewer replicas are in sync than it has without those that are being added.
        package var isUnderReplicated: Bool { self.inSync.count < self.replicas.count - self.adding.count }

        /// The replicas that should be in sync with its leader, and are not.
        package var lagging: [Int32] {
            self.leader >= 0 && self.isUnderReplicated
                ? self.replicas.filter { !self.inSync.contains($0) && !self.adding.contains($0) } : []
        }
    }

    package struct TopicSettings: Hashable, Sendable {
        package let minInSync: Int
        package let allowsUncleanElection: Bool

        package init(minInSync: Int, allowsUncleanElection: Bool) {
            (self.minInSync, self.allowsUncleanElection) = (minInSync, allowsUncleanElection)
        }
    }

    package var servers: [Server]
    /// Whether ZooKeeper or the controllers have a leader; `nil` if that is unknown.
    package var hasQuorum: Bool?
    /// The partitions on which two brokers agree, or `nil` if there is no such view.
    ///
    /// It may be empty while all servers and replicas work.
    package var partitions: [Partition]?
    /// The ids of the brokers that are listed or have replicas.
    package var brokerIDs: Set<Int32> = []
    /// The settings of all topics when they were last seen, or `nil` if they never were.
    package var topics: [String: TopicSettings]?
    /// The quorum's history, including this round.
    package var history = QuorumHistory()
    /// Whether the store was asked for that history, and has no committed record.
    package var lacksHistory = false
    package var partitionHistory = PartitionHistory()
    /// The topics and ranges of the committed records that the latest outage has lost.
    package var lostRecords: String?
    /// The reason that no node of this cluster may be started without an approval.
    package var objection: String?

    package init(servers: [Server], hasQuorum: Bool?) {
        (self.servers, self.hasQuorum) = (servers, hasQuorum)
    }

    /// The partitions without a live replica that has all their records, or `nil` if there is no view.
    package var leaderless: [Partition]? {
        // The metadata lists a dead broker until its session ends.
        let failed = Set(self.servers.filter { $0.isBroker && !$0.isUp }.compactMap(\.id))
        return self.partitions?.filter { partition in
            partition.complete.allSatisfy { failed.contains($0) || partition.offline.contains($0) }
        }
    }

    /// Whether the copies of the running voters decide about a start, because they could elect or erase one that is down.
    package var needsRunningCopies: Bool {
        self.servers.contains { ($0.isVoter || !$0.isBroker) && $0.port == .refused }
    }
}
