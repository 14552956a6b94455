// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// A broker's address and port.
package struct KafkaEndpoint: Hashable, Sendable {
    package var address: String
    package var port: UInt16

    package init(address: String, port: UInt16) {
        self.address = address
        self.port = port
    }

    package var text: String {
        self.address.contains(":") ? "[\(self.address)]:\(self.port)" : "\(self.address):\(self.port)"
    }
}

/// A check that the probe can run on one broker.
package enum KafkaProbeSpec: String, CaseIterable, Hashable, Sendable {
    /// The live brokers and the controller.
    case metadata
    /// The replication state of the partitions.
    case replication
    /// The lag of the consumer groups that this broker coordinates.
    case lag
    /// The state of the KRaft quorum.
    case quorum
    /// How many partitions need all of their replicas for a write.
    case minISR = "min_isr"
    /// Whether the process has exited, which only the caller can find out.
    case process
    /// Whether the broker's replication is throttled.
    case throttles
    /// A plan that removes the throttles of topics.
    case topicThrottles = "topic_throttles"
    /// The hanging transactions on the partitions that the broker leads.
    case transactions
    /// The bytes that the reassignments still have to copy.
    case moves
    /// A plan that moves all replicas off the broker.
    case drain
    /// A plan for an unclean election, and its losses.
    case election
    /// The broker's release and features.
    case version
    /// The broker's part in the KRaft quorum.
    case membership
}

/// Probes one broker, and cross-checks its answers with other brokers where needed.
package struct KafkaProbe: Sendable {
    package var endpoint: KafkaEndpoint
    /// The configured `broker.id` or `node.id`, if any.
    package var brokerID: Int32?
    /// The configured cluster id, if any.
    package var clusterID: String?
    /// The total timeout.
    package var timeout: Duration
    /// The current time in Unix milliseconds, for comparison with record timestamps.
    package var now: Int64
    /// Returns the endpoint of another broker, or `nil` if it cannot be reached.
    package var locate: @Sendable (KafkaBroker) -> KafkaEndpoint?
    /// The access settings for this node and for other brokers.
    package var access = KafkaAccess()
    package var controllers = KafkaControllers()
    /// Whether `serving` is about the node's vote among the controllers, even if a broker's listener is asked.
    package var asksAsController = false
    /// Whether ZooKeeper has a quorum, or `nil` if that is unknown.
    package var zooKeeperQuorum: @Sendable () async -> Bool? = { nil }
    /// Shared by all probes that may ask the same brokers.
    package var ledger = RequestLedger()
    /// The views that a monitor shares with others; `nil` to read all partitions afresh.
    package var views: SharedViews?
    /// The topics of canaries, which need one in-sync replica whatever their setting is.
    package var canaryTopics: Set = [KafkaCanary.defaultTopic]

    package init(
        endpoint: KafkaEndpoint,
        brokerID: Int32? = nil,
        clusterID: String? = nil,
        timeout: Duration,
        now: Int64,
        locate: @escaping @Sendable (KafkaBroker) -> KafkaEndpoint? = { broker in
            UInt16(exactly: broker.port).map { KafkaEndpoint(address: broker.host, port: $0) }
        }
    ) {
        self.endpoint = endpoint
        self.brokerID = brokerID
        self.clusterID = clusterID
        self.timeout = timeout
        self.now = now
        self.locate = locate
    }

    package func ask(_ questions: Set<KafkaProbeSpec>, using prober: SocketProber) async -> KafkaReport {
        let deadline = ContinuousClock.now + self.timeout
        var report = KafkaReport()
        do throws(KafkaProblem) {
            var connection = try await self.open(self.endpoint, by: deadline, using: prober)
            report.answered = true
            if connection.offers(.metadata) {
                try await self.askBroker(questions, over: &connection, by: deadline, using: prober, into: &report)
            } else {
                try await self.askController(over: &connection, by: deadline, using: prober, into: &report)
            }
        } catch {
            if error.reason == .connection(.refused), report.answered == nil {
                report.answered = false
                report.serving = false
                self.clearSlowRequests()
            }
            if case .connection(let outcome) = error.reason { report.isSilent = outcome != .refused }
            report.note(error)
        }
        return report
    }

    func open(
        _ endpoint: KafkaEndpoint,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async throws(KafkaProblem) -> KafkaConnection {
        try await KafkaConnection.open(endpoint, by: deadline, using: prober, with: self.access)
    }

    /// Throws if the broker belongs to another cluster, whose answers would be irrelevant.
    func checkCluster(_ id: String?, of connection: borrowing KafkaConnection) throws(KafkaProblem) {
        guard let expected = self.clusterID, let id, id != expected else { return }
        let text = "it belongs to cluster '\(id)', but the configuration expects '\(expected)'"
        throw connection.problem(.unexpected(text), "identity check")
    }

    // MARK: A broker

    private func askBroker(
        _ questions: Set<KafkaProbeSpec>,
        over connection: inout KafkaConnection,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber,
        into report: inout KafkaReport
    ) async throws(KafkaProblem) {
        let asksTopics = !questions.isDisjoint(with: [
            .replication, .minISR, .transactions, .moves, .drain, .election, .topicThrottles,
        ])
        // These plans and counts need every partition.
        let shares =
            asksTopics && self.views != nil
            && questions.isDisjoint(with: [.minISR, .moves, .drain, .election, .topicThrottles])
        var crossCheck = MetadataCrossCheck(
            probe: self,
            asksTopics: asksTopics && !shares,
            deadline: deadline,
            prober: prober
        )
        crossCheck.keepsReplicas = !questions.isDisjoint(with: [.moves, .drain, .election])
        try await crossCheck.queryBrokers(&connection)
        let clusterID = crossCheck.view.clusterID
        report.clusterID = clusterID
        try self.checkCluster(clusterID, of: connection)
        if questions.contains(.version) { report.software = BrokerSoftware(connection.versions, clusterID: clusterID) }
        // These have connections of their own, so that a slow answer leaves only its own facts unknown.
        let isKRaft = connection.hasControllerQuorum
        async let found = isKRaft ? self.findQuorum(of: clusterID, by: deadline, using: prober) : nil
        async let lag = questions.contains(.lag) ? self.lag(by: deadline, using: prober) : nil
        report.id = try await self.identify(in: crossCheck.view, by: deadline, using: prober)
        crossCheck.own = report.id
        let throttledID = questions.contains(.throttles) ? report.id : nil
        async let throttled = self.isThrottled(throttledID, by: deadline, using: prober)
        if self.asksAsController, let quorum = await found {
            self.concludeVote(quorum, into: &report)
            return
        }
        // The counts of the broker's own replicas need its id when the partitions are read.
        if crossCheck.asksTopics, self.brokerID == nil, report.id != nil {
            try await crossCheck.queryBrokers(&connection)
        }
        await crossCheck.confirm(over: &connection)
        let quorum = await found
        if case .led(let quorum) = quorum { crossCheck.checkContact(with: quorum) }
        self.conclude(crossCheck, quorum, into: &report)
        if questions.contains(.quorum) { self.takeQuorum(quorum, into: &report) }
        if questions.contains(.membership) { self.takeMembership(quorum, into: &report) }
        if asksTopics, crossCheck.doubt == nil {
            if shares {
                let all = await self.allPartitions(matching: crossCheck.view, quorum, by: deadline, using: prober)
                crossCheck.adopt(all)
            }
            await self.takeReplication(questions, crossCheck, quorum, over: &connection, into: &report)
        }
        report.throttled = report.value(of: await throttled)
        if let lag = await lag {
            (report.lagSeconds, report.lagMessages, report.lagGroup) = (lag.lagSeconds, lag.lagMessages, lag.lagGroup)
            report.problems += lag.problems.filter { !report.problems.contains($0) }
            report.failures += lag.failures
        }
    }

    /// Determines the broker's id, which no response states directly.
    ///
    /// The address identifies the broker if it is an advertised one. Otherwise the probe requests the settings of the
    /// configured broker id, which only that broker returns. This uses a separate connection, because some brokers
    /// disconnect on that request.
    private func identify(
        in view: ClusterView,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) async throws(KafkaProblem) -> Int32? {
        guard let id = self.brokerID else {
            let listed = view.brokers.filter { self.locate($0) == self.endpoint }
            return listed.count == 1 ? listed.first?.id : nil
        }
        let here = view.brokers.filter { $0.host == self.endpoint.address && $0.port == Int32(self.endpoint.port) }
        if here.contains(where: { $0.id == id }) { return id }
        guard here.isEmpty else { throw self.unexpected("it is broker \(here[0].id), not broker \(id)") }
        var answers: [DescribeConfigsRequest.Answer] = []
        do throws(KafkaProblem) {
            // A broker that does not answer this must leave time for the other requests.
            let left = ContinuousClock.now.duration(to: deadline)
            var connection = try await self.open(
                self.endpoint,
                by: ContinuousClock.now + left / 4,
                using: prober
            )
            answers = try await connection.ask(
                DescribeConfigsRequest(resources: [.broker(id)], keys: ["broker.id", "node.id"])
            )
        } catch {
            // No answer is not a denial, so keep the configured id.
            return id
        }
        // Any other error, such as a missing permission, says nothing about the broker's identity.
        guard answers.first?.error != .invalidRequest else { throw self.unexpected("it is not broker \(id)") }
        return id
    }

    private func unexpected(_ text: String) -> KafkaProblem {
        KafkaProblem(
            reason: .unexpected("\(text); check its 'id' in the configuration"),
            peer: "\(self.endpoint.address):\(self.endpoint.port)",
            action: "identity check"
        )
    }

    private func conclude(_ crossCheck: MetadataCrossCheck, _ quorum: QuorumState?, into report: inout KafkaReport) {
        var controller: Int32?
        switch quorum {
        case nil: controller = crossCheck.view.controller
        case .led(let quorum): controller = quorum.leader
        case .leaderless: report.problems.append("\(QuorumState.leaderlessText), so the broker's metadata is frozen")
        case .unknown(let problem): report.problems.append("the controllers' leader is unknown: \(problem)")
        }
        if let doubt = crossCheck.doubt {
            report.problems.append(doubt)
            return
        }
        report.brokers = crossCheck.view.brokers.count
        guard let own = crossCheck.own else {
            report.problems.append(KafkaReport.missingID)
            return
        }
        report.serving = crossCheck.view.ids.contains(own)
        if report.serving == false {
            report.problems.append("the cluster does not list broker \(own) as alive")
        }
        report.controller = controller.map { $0 == own }
    }

    /// For a combined node whose controller listener is not in the configuration.
    private func concludeVote(_ quorum: QuorumState, into report: inout KafkaReport) {
        switch quorum {
        case .led(let quorum): report.takeVoter(report.id, of: quorum)
        case .leaderless:
            report.serving = false
            report.problems.append(QuorumState.leaderlessText)
        case .unknown(let problem):
            report.problems.append("\(problem); give the node's 'controller_port' to ask its controller directly")
        }
    }

    private func takeMembership(_ quorum: QuorumState?, into report: inout KafkaReport) {
        switch quorum {
        case .led(let quorum): report.membership = report.id.map { QuorumMembership(of: $0, in: quorum) }
        case nil: report.membership = QuorumMembership()
        case .leaderless, .unknown: break
        }
    }

    private func takeQuorum(_ quorum: QuorumState?, into report: inout KafkaReport) {
        if case .led(let quorum) = quorum {
            report.take(quorum)
        } else if quorum == nil {
            report.problems.append(
                "this cluster has no controller quorum, because ZooKeeper elects its controller"
            )
        }
    }
}
