// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import Probes

/// The state of the partitions.
extension KafkaProbe {
    /// The number of topics per request.
    private static let chunk = 500
    /// The maximum number of topics whose settings are requested.
    private static let settingLimit = 20_000
    static let minISR = "min.insync.replicas"
    /// A partition with this many replicas is assumed to have enough for its minimum, unless `min_isr` is asked.
    static let usualReplicas: Int32 = 3
    /// The name of a topic and a group that do not exist.
    ///
    /// Kafka checks a user's rights before it looks for the name.
    static let accessCheckName = "__selfheal_access_check"

    func takeReplication(
        _ questions: Set<KafkaProbeSpec>,
        _ crossCheck: MetadataCrossCheck,
        _ quorum: QuorumState?,
        over connection: inout KafkaConnection,
        into report: inout KafkaReport
    ) async {
        if let doubt = crossCheck.replicationDistrust {
            report.problems.append(doubt)
            return
        }
        let topics = crossCheck.view.topics
        if let topic = topics.first(where: { $0.error != .none }) {
            report.problems.append("the topic '\(topic.name)' cannot be described: \(topic.error)")
            report.failures.append(.refused(topic.error))
            return
        }
        let software = BrokerSoftware(connection.versions, clusterID: crossCheck.view.clusterID)
        let replicaDoubt = software.distribution.replicaDoubt
        let refused = replicaDoubt == nil ? [] : questions.intersection(software.unsupported.keys)
        report.problems += Set(refused.compactMap { software.unsupported[$0] }).sorted()
        // Some of the facts of `replication` do not depend on the ISRs.
        let questions = questions.subtracting(refused.subtracting([.replication]))
        let asksReplication = questions.contains(.replication)
        let wanted = replicaDoubt == nil ? Self.topicsNeedingMinimum(topics, for: questions, software) : []
        let needsMoves = !questions.isDisjoint(with: [.moves, .drain])
        let offersMoves = (asksReplication || needsMoves) && connection.offers(.listPartitionReassignments)
        let asksController = offersMoves || !wanted.isEmpty || questions.contains(.topicThrottles)
        let hasZooKeeperQuorum = quorum == nil && asksController ? await self.zooKeeperQuorum() : nil
        async let settings = self.minimums(of: wanted, crossCheck, quorum, hasZooKeeperQuorum)
        async let asked =
            offersMoves ? self.moves(crossCheck, quorum, hasZooKeeperQuorum, by: crossCheck.deadline) : nil
        if let problem = await self.missingTopicRights(over: &connection) {
            report.note(problem)
            return
        }
        async let hanging = questions.contains(.transactions) ? self.hangingTransactions(crossCheck) : nil
        let election =
            questions.contains(.election) ? await self.planElection(crossCheck.view, over: &connection, &report) : nil
        async let losses = self.losses(of: election, crossCheck)
        let moves = await asked
        if case .failure(let problem) = moves {
            guard problem.reason != .refused(.clusterAuthorizationFailed) || !topics.isEmpty else {
                report.note(connection.problem(.forbidden("topics"), KafkaAPI.metadata.name))
                return
            }
            // A user who may not list reassignments still gets the counts; replicas being added then count as missing.
            if needsMoves || problem.reason != .refused(.clusterAuthorizationFailed) { report.note(problem) }
        } else if needsMoves, !offersMoves {
            report.note(connection.problem(.noCommonVersion, KafkaAPI.listPartitionReassignments.name))
        }
        let adding = try? moves?.get()
        if asksReplication {
            var view = crossCheck.view
            view.adding = adding
            report.count(view)
            report.list(view)
        }
        if questions.contains(.drain), let adding, let own = report.id {
            let plan = DrainPlan(draining: own, in: crossCheck.view, moving: Set(adding.keys))
            (report.drainPlan, report.drainPartitions) = (plan.json, plan.moves.count)
            report.drainObstacles = plan.obstacles
        }
        if questions.contains(.moves), let adding {
            let backlogs = report.value(of: await self.backlogs(of: adding, crossCheck))
            report.moveBacklog = backlogs?.values.reduce(Int64(0)) { $0 + min($1, .max - $0) }
            report.moveBacklogs = backlogs?.sorted { $0.key < $1.key }.map { "\($0.key.text) \($0.value)" }
        }
        if questions.contains(.topicThrottles) {
            let names = topics.map(\.name)
            let plan = await self.readingSettings(crossCheck, quorum, hasZooKeeperQuorum) {
                connection throws(KafkaProblem) in
                try await self.throttlePlan(among: names, over: &connection)
            }
            report.throttlePlan = report.value(of: plan)
        }
        report.hangingTransactions = report.value(of: await hanging)
        report.electionPlan = election?.json
        report.unrecoverablePartitions = election?.unrecoverable.map(\.text)
        report.lastCopies = election?.lastCopies
        report.lastCopyBrokers = election?.lastCopyBrokers.sorted()
        report.electionLosses = report.value(of: await losses)
        guard replicaDoubt == nil else {
            (report.underReplicated, report.laggingReplicas) = (nil, nil)
            (report.offlineReplicas, report.displacedLeaders) = (nil, nil)
            return
        }
        if let minimums = report.value(of: await settings) {
            report.count(wanted, minimums: minimums, areCapped: software.capsMinimumISR, for: questions)
        } else if asksReplication, !wanted.contains(where: { $0.partitions.contains(where: \.isUnderReplicated) }) {
            (report.atMinISR, report.partitionsKept) = (0, 0)
        }
    }

    /// A partition with all replicas in sync is under its minimum only before Kafka 3.7, so most topics are not asked.
    private static func topicsNeedingMinimum(
        _ topics: [MetadataRequest.Topic],
        for questions: Set<KafkaProbeSpec>,
        _ software: BrokerSoftware
    ) -> [MetadataRequest.Topic] {
        let (asksReplication, asksMinimums) = (questions.contains(.replication), questions.contains(.minISR))
        return topics.filter { topic in
            topic.partitions.contains {
                let mayBeShort = $0.isUnderReplicated || !software.capsMinimumISR && $0.replicas < Self.usualReplicas
                return asksReplication && mayBeShort || asksMinimums && $0.replicas > 1
            }
        }
    }

    /// Kafka leaves out the topics that a user may not describe, which would make every count too low.
    func missingTopicRights(over connection: inout KafkaConnection) async -> KafkaProblem? {
        // Before version 4 a request for a topic creates it.
        guard connection.version(of: .metadata) ?? 0 >= 4 else {
            return nil
        }
        let reply = try? await connection.ask(MetadataRequest(topics: .named([Self.accessCheckName])))
        let isDenied = reply?.topics.contains { $0.error == .topicAuthorizationFailed } ?? false
        return isDenied ? connection.problem(.forbidden("topics"), KafkaAPI.metadata.name) : nil
    }

    /// The replicas that are being added, by partition; `nil` if there is no controller to ask.
    ///
    /// In ZooKeeper mode only the controller knows; a KRaft broker forwards the request to the leader.
    func moves(
        _ crossCheck: MetadataCrossCheck,
        _ quorum: QuorumState?,
        _ hasZooKeeperQuorum: Bool?,
        by deadline: ContinuousClock.Instant
    ) async -> Result<[TopicPartition: [Int32]], KafkaProblem>? {
        if let adding = crossCheck.view.adding {
            return .success(adding)
        }
        var request = SlowRequest(api: .listPartitionReassignments, viewDigest: crossCheck.view.digest)
        var endpoint = self.endpoint
        switch quorum {
        case .led: request.isQuorumUp = true
        case .unknown(let problem) where problem.reason == .refused(.clusterAuthorizationFailed):
            return .failure(problem)
        case .leaderless, .unknown: return nil
        case nil:
            request.waitsForZooKeeper = true
            request.isQuorumUp = hasZooKeeperQuorum == true
            if crossCheck.view.controller != crossCheck.own {
                guard let other = crossCheck.view.broker(crossCheck.view.controller).flatMap(self.locate) else {
                    return nil
                }
                endpoint = other
            }
        }
        return await self.send(request, to: endpoint, by: deadline, using: crossCheck.prober) {
            connection throws(KafkaProblem) in
            let reply = try await connection.ask(ListReassignmentsRequest())
            guard reply.error == .none else {
                throw connection.problem(.refused(reply.error), KafkaAPI.listPartitionReassignments.name)
            }
            return reply.adding
        }
    }

    /// The `min.insync.replicas` of topics.
    private func minimums(
        of topics: [MetadataRequest.Topic],
        _ crossCheck: MetadataCrossCheck,
        _ quorum: QuorumState?,
        _ hasZooKeeperQuorum: Bool?
    ) async -> Result<[String: Int32], KafkaProblem> {
        guard !topics.isEmpty else {
            return .success([:])
        }
        let names = topics.map(\.name)
        return await self.readingSettings(crossCheck, quorum, hasZooKeeperQuorum) { connection throws(KafkaProblem) in
            try await self.minimums(of: names, over: &connection)
        }
    }

    private func readingSettings<Reply: Sendable>(
        _ crossCheck: MetadataCrossCheck,
        _ quorum: QuorumState?,
        _ hasZooKeeperQuorum: Bool?,
        _ exchange: @escaping @Sendable (inout KafkaConnection) async throws(KafkaProblem) -> Reply
    ) async -> Result<Reply, KafkaProblem> {
        let request = SlowRequest(
            api: .describeConfigs,
            waitsForZooKeeper: quorum == nil,
            viewDigest: crossCheck.view.digest
        )
        return await self.readSettings(
            request,
            hasZooKeeperQuorum,
            by: crossCheck.deadline,
            using: crossCheck.prober,
            exchange
        )
    }

    /// Sends a request for the settings of topics, unless ZooKeeper is known to have no quorum.
    ///
    /// In ZooKeeper mode a broker reads topic settings from ZooKeeper on a request handler thread, and that thread blocks until
    /// ZooKeeper has a quorum. A broker has eight of them by default.
    func readSettings<Reply: Sendable>(
        _ request: SlowRequest,
        _ hasZooKeeperQuorum: Bool?,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        _ exchange: @escaping @Sendable (inout KafkaConnection) async throws(KafkaProblem) -> Reply
    ) async -> Result<Reply, KafkaProblem> {
        guard hasZooKeeperQuorum != false else {
            return .failure(KafkaProblem(reason: .needsZooKeeper, peer: self.endpoint.text, action: request.api.name))
        }
        var request = request
        request.isQuorumUp = hasZooKeeperQuorum == true
        return await self.send(request, to: self.endpoint, by: deadline, using: prober, exchange)
    }

    private func minimums(
        of topics: [String],
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [String: Int32] {
        var least: [String: Int32] = [:]
        for (topic, values) in try await self.settings([Self.minISR], of: topics, over: &connection) {
            guard let text = values[Self.minISR], let number = Int32(text) else {
                throw connection.problem(.malformed("no \(Self.minISR)"), "settings of the topic '\(topic)'")
            }
            least[topic] = number
        }
        return least
    }

    /// Returns some settings of each of the topics; a canary's topic has the minimum that the canary needs.
    func settings(
        _ keys: [String],
        of topics: [String],
        over connection: inout KafkaConnection
    ) async throws(KafkaProblem) -> [String: [String: String]] {
        guard topics.count <= Self.settingLimit else {
            let text = "\(topics.count) topics; the limit for reading topic settings is \(Self.settingLimit)"
            throw connection.problem(.tooLarge(text), KafkaAPI.describeConfigs.name)
        }
        var settings: [String: [String: String]] = [:]
        for start in stride(from: 0, to: topics.count, by: Self.chunk) {
            let names = topics[start..<min(start + Self.chunk, topics.count)]
            for answer in try await connection.ask(
                DescribeConfigsRequest(resources: names.map { .topic($0) }, keys: keys)
            ) {
                guard answer.error == .none else {
                    throw connection.problem(.refused(answer.error), "settings of the topic '\(answer.name)'")
                }
                settings[answer.name] = answer.values
                if self.canaryTopics.contains(answer.name), keys.contains(Self.minISR) {
                    settings[answer.name]?[Self.minISR] = KafkaCanary.minimumInSync
                }
            }
            guard names.allSatisfy({ settings[$0] != nil }) else {
                throw connection.problem(.malformed("some topics are missing"), KafkaAPI.describeConfigs.name)
            }
        }
        return settings
    }
}

extension KafkaReport {
    fileprivate mutating func list(_ view: ClusterView) {
        let adding = view.adding
        let single = view.topics.filter { $0.partitions.contains { $0.replicas == 1 } }
        self.singleReplicaTopics = single.map(\.name).sorted()
        self.offlinePartitions = view.partitions(where: \.isOffline).sorted().map(\.text)
        self.moves = adding?.keys.sorted().map(\.text)
        let alive = view.ids
        let stalled = adding?.filter { !alive.isSuperset(of: $0.value) }
        self.stalledMoves = stalled?.count
        self.stalledPartitions = stalled?.keys.sorted().map(\.text)
        guard let own = self.id else { return }
        let displaced = view.partitions { $0.prefersMember && $0.isMemberInSync && $0.leader >= 0 && $0.leader != own }
        self.displacedLeaders = displaced.isEmpty ? 0 : adding.map { displaced.subtracting($0.keys).count }
    }

    fileprivate mutating func count(_ view: ClusterView) {
        let degraded = view.states(where: \.isDegraded)
        let offlineReplicas = self.id.map { id in degraded.count { $0.offline.contains(id) } }
        self.offline = view.topics.reduce(0) { $0 + $1.partitions.count(where: \.isOffline) }
        self.underReplicated = degraded.count(where: \.isUnderReplicated)
        self.reassigning = view.adding?.count
        self.laggingReplicas = self.id.map { id in degraded.count { $0.lagging.contains(id) } }
        self.hostedReplicas =
            self.id == nil ? nil : view.topics.reduce(0) { $0 + $1.partitions.count(where: \.isMemberReplica) }
        // Kafka lists every replica of a dead broker as offline; only on a live broker does it mean a failed log directory.
        self.offlineReplicas = self.serving == true ? offlineReplicas : nil
    }

    fileprivate mutating func count(
        _ topics: [MetadataRequest.Topic],
        minimums: [String: Int32],
        areCapped: Bool,
        for questions: Set<KafkaProbeSpec>
    ) {
        var (atMinimum, underMinimum, kept, needAll) = (0, 0, 0, 0)
        for topic in topics {
            for partition in topic.partitions {
                let minimum = min(minimums[topic.name] ?? 1, areCapped ? partition.replicas : .max)
                let isAtMinimum = partition.inSync == minimum && partition.replicas > minimum
                atMinimum += isAtMinimum ? 1 : 0
                // An offline partition still lists its last leader as in sync, but already refuses writes.
                kept += isAtMinimum && (partition.isMemberInSync || self.id == nil) && !partition.isOffline ? 1 : 0
                underMinimum += partition.inSync < minimum ? 1 : 0
                needAll += partition.replicas > 1 && partition.replicas <= minimum ? 1 : 0
            }
        }
        if questions.contains(.replication) {
            (self.atMinISR, self.underMinISR, self.partitionsKept) = (atMinimum, underMinimum, kept)
        }
        if questions.contains(.minISR) {
            self.needAllReplicas = needAll
        }
    }
}
