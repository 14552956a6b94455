// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaAssessment
package import Probes

/// The reason that a view of the partitions cannot be trusted.
package struct ViewDoubt: Error, Sendable {
    let text: String
}

/// The views that monitors share, so that a round reads all partitions a few times and not twice for each broker.
package struct SharedViews: Sendable {
    package typealias Queries = SharedQueries<Result<IndexedView, ViewDoubt>>

    /// The time for which a failure is shared.
    fileprivate static let failureLifetime = Duration.seconds(2)

    fileprivate let queries: Queries
    fileprivate let cluster: String
    fileprivate let lifetime: Duration

    package init(_ queries: Queries, cluster: String, lifetime: Duration) {
        (self.queries, self.cluster, self.lifetime) = (queries, cluster, lifetime)
    }
}

/// The brokers and partitions of a cluster, as the assessment needs them.
package struct ClusterState: Sendable {
    package let brokers: [KafkaBroker]
    /// `nil` if the brokers agree only on who is alive.
    fileprivate let partitions: IndexedView?
    package let isKRaft: Bool
    fileprivate let offersEpochs: Bool

    /// Whether the brokers list all topics with their ids, as from Kafka 2.8, and tell where a leader epoch ends.
    package var hasPositions: Bool {
        self.offersEpochs && self.partitions?.view.topics.allSatisfy { $0.id != nil } == true
    }

    package var brokerIDs: Set<Int32> { self.partitions?.brokerIDs ?? Set(self.brokers.map(\.id)) }
    package var topics: [String]? { self.partitions?.view.topics.map(\.name) }

    /// Returns the partitions; unless `evenIfWhole`, it leaves them out while all of them are whole.
    package func partitions(evenIfWhole: Bool) -> [KafkaObservations.Partition]? {
        self.partitions.map { $0.isDegraded || evenIfWhole ? $0.view.states { _ in true } : [] }
    }
}

extension KafkaProbe {
    /// Returns the partitions of the cluster whose brokers are those of `listing`, from the shared view if there is one.
    func allPartitions(
        matching listing: ClusterView,
        _ quorum: QuorumState?,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> Result<IndexedView, ViewDoubt> {
        guard let shared = self.views else {
            return await self.readPartitions(after: nil, quorum, by: deadline, using: prober)
        }
        let result = await shared.queries.value(for: "\(shared.cluster) \(listing.clusterID ?? "")") { result, age in
            (try? result.get()).map { age < shared.lifetime && $0.view.ids == listing.ids }
                ?? (age < min(shared.lifetime, SharedViews.failureLifetime))
        } ask: { previous in
            await self.readPartitions(after: try? previous?.get(), quorum, by: deadline, using: prober)
        }
        return result.flatMap {
            $0.view.ids == listing.ids ? .success($0) : .failure(ViewDoubt(text: "the live brokers have just changed"))
        }
    }

    private func readPartitions(
        after previous: IndexedView?,
        _ quorum: QuorumState?,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async -> Result<IndexedView, ViewDoubt> {
        var crossCheck = MetadataCrossCheck(probe: self, asksTopics: true, deadline: deadline, prober: prober)
        crossCheck.share(after: previous?.view)
        do throws(KafkaProblem) {
            var connection = try await self.open(self.endpoint, by: deadline, using: prober)
            try await crossCheck.readAndConfirm(over: &connection)
            if let doubt = crossCheck.doubt ?? crossCheck.replicationDistrust {
                return .failure(ViewDoubt(text: doubt))
            }
            let view = await self.explainedView(crossCheck, quorum, over: &connection)
            return .success(IndexedView(view, after: previous))
        } catch {
            return .failure(ViewDoubt(text: "\(error)"))
        }
    }

    /// Adds the eligible leader replicas and the moves to a view, if they could explain a replica outside the ISR.
    ///
    /// The view is useful without them, so they get only a part of the time.
    private func explainedView(
        _ crossCheck: MetadataCrossCheck,
        _ quorum: QuorumState?,
        over connection: inout KafkaConnection
    ) async -> ClusterView {
        var deadline: ContinuousClock.Instant { .now + ContinuousClock.now.duration(to: crossCheck.deadline) / 3 }
        var view = crossCheck.view
        connection.deadline = deadline
        try? await view.readEligibleReplicas(over: &connection)
        let alive = view.ids
        let mayBeMoving = view.states(where: \.isDegraded).contains { !alive.isDisjoint(with: $0.lagging) }
        if mayBeMoving, connection.offers(.listPartitionReassignments) {
            let hasZooKeeperQuorum = quorum == nil ? await self.zooKeeperQuorum() : nil
            view.adding = try? await self.moves(crossCheck, quorum, hasZooKeeperQuorum, by: deadline)?.get()
        }
        return view
    }

    /// Returns the cluster's state if another broker, and in KRaft mode the quorum's leader, confirms this one's view.
    package func clusterState(using prober: SocketProber) async -> ClusterState? {
        let deadline = ContinuousClock.now + self.timeout
        var crossCheck = MetadataCrossCheck(probe: self, asksTopics: false, deadline: deadline, prober: prober)
        guard var connection = try? await self.open(self.endpoint, by: deadline, using: prober),
            (try? await crossCheck.readAndConfirm(over: &connection)) != nil
        else {
            return nil
        }
        let (listing, isKRaft) = (crossCheck.view, connection.hasControllerQuorum)
        let maySeeAll = await self.missingTopicRights(over: &connection) == nil
        let quorum = isKRaft ? await self.findQuorum(of: listing.clusterID, by: deadline, using: prober) : nil
        if case .led(let quorum) = quorum {
            crossCheck.checkContact(with: quorum)
        }
        guard crossCheck.doubt == nil else {
            return nil
        }
        let hasReplicas = BrokerSoftware.Distribution(clusterID: listing.clusterID).replicaDoubt == nil
        let all =
            maySeeAll && hasReplicas
            ? try? await self.allPartitions(matching: listing, quorum, by: deadline, using: prober).get() : nil
        let isComplete = all?.view.topics.allSatisfy { $0.error == .none } ?? false
        return ClusterState(
            brokers: listing.brokers,
            partitions: isComplete ? all : nil,
            isKRaft: isKRaft,
            offersEpochs: connection.offers(.offsetForLeaderEpoch)
        )
    }

    /// Returns the paths of this broker's offline log directories, as far as it tells them.
    package func failedDirectories(using prober: SocketProber) async -> [String] {
        guard var connection = try? await self.open(self.endpoint, by: .now + self.timeout, using: prober) else {
            return []
        }
        return (try? await connection.ask(DescribeLogDirsRequest(partitions: [])))?.failedDirectories.sorted() ?? []
    }

    /// Returns the paths of this broker's log directories, or none if it does not name them.
    package func logDirectories(using prober: SocketProber) async -> [String] {
        guard var connection = try? await self.open(self.endpoint, by: .now + self.timeout, using: prober) else {
            return []
        }
        return (try? await connection.ask(DescribeLogDirsRequest(partitions: [])))?.directories.sorted() ?? []
    }

    /// Returns the bytes of each partition on this broker, or `nil` if it does not tell them all.
    package func partitionSizes(using prober: SocketProber) async -> [String: Int64]? {
        guard var connection = try? await self.open(self.endpoint, by: .now + self.timeout, using: prober),
            let reply = try? await connection.ask(DescribeLogDirsRequest(partitions: nil)),
            reply.error == .none, reply.failedDirectories.isEmpty
        else {
            return nil
        }
        return Dictionary(reply.sizes.map { ($0.key.text, $0.value) }) { first, _ in first }
    }

    /// Reads the settings of topics; in ZooKeeper mode the caller must have seen a quorum.
    package func settings(
        of topics: [String],
        in state: ClusterState,
        using prober: SocketProber
    ) async -> [String: KafkaObservations.TopicSettings]? {
        let unclean = "unclean.leader.election.enable"
        let request = SlowRequest(
            api: .describeConfigs,
            waitsForZooKeeper: !state.isKRaft,
            viewDigest: state.partitions?.digest ?? 0,
            isQuorumUp: true
        )
        let result = await self.send(request, to: self.endpoint, by: .now + self.timeout, using: prober) {
            connection throws(KafkaProblem) in
            try await self.settings([Self.minISR, unclean], of: topics, over: &connection)
        }
        return try? result.get().mapValues {
            KafkaObservations.TopicSettings(
                minInSync: $0[Self.minISR].flatMap { Int($0) } ?? 1,
                allowsUncleanElection: $0[unclean] != "false"
            )
        }
    }
}
