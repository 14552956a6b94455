// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// Cross-checks one broker's metadata against other brokers before it is trusted.
///
/// In ZooKeeper mode the controller is authoritative, so it is consulted, and the controller itself needs one other
/// broker to agree. In KRaft mode one other broker must agree, and the quorum leader must have heard from the broker. A
/// broker that lists only itself as alive is trusted, because only the controller could have told it that the others
/// are gone.
struct MetadataCrossCheck {
    /// The number of comparisons.
    ///
    /// A change in progress can look like a contradiction once, but rarely twice.
    private static let rounds = 2
    /// The number of other brokers to try until one answers.
    private static let candidates = 3

    let probe: KafkaProbe
    let asksTopics: Bool
    let deadline: ContinuousClock.Instant
    let prober: SocketProber
    private(set) var view: ClusterView
    /// The reason that none of the broker's cluster metadata can be trusted.
    private(set) var doubt: String?
    /// The reason that its partition metadata cannot be trusted, although the rest can.
    private(set) var replicationDistrust: String?
    /// The id of the probed broker, if known.
    var own: Int32?
    /// Whether the view has the ids of all replicas.
    var keepsReplicas = false
    /// For a shared view, the topics that were last read, most of which are unchanged and the same on every broker.
    private var known: [String: MetadataRequest.Topic]?
    private var hasQuorum = false

    init(probe: KafkaProbe, asksTopics: Bool, deadline: ContinuousClock.Instant, prober: SocketProber) {
        self.probe = probe
        self.asksTopics = asksTopics
        self.deadline = deadline
        self.prober = prober
        self.view = ClusterView(
            MetadataRequest.Reply(brokers: [], clusterID: nil, controller: -1, topics: [])
        )
    }

    mutating func queryBrokers(_ connection: inout KafkaConnection) async throws(KafkaProblem) {
        self.hasQuorum = connection.hasControllerQuorum
        var request = self.request
        request.keepsReplicas = request.keepsReplicas || self.keepsReplicas
        self.view = ClusterView(try await connection.ask(request))
        if self.known != nil { self.share(after: self.view) }
    }

    /// Makes the view one for all brokers, which has the ids of all replicas and reuses what an earlier one has parsed.
    mutating func share(after earlier: ClusterView?) {
        self.known = Dictionary((earlier?.topics ?? []).map { ($0.name, $0) }) { first, _ in first }
    }

    /// Reads the view of a broker of the expected cluster, and compares it with that of another.
    mutating func readAndConfirm(over connection: inout KafkaConnection) async throws(KafkaProblem) {
        try await self.queryBrokers(&connection)
        try self.probe.checkCluster(self.view.clusterID, of: connection)
        self.own = self.probe.brokerID ?? self.view.brokers.first { self.probe.locate($0) == self.probe.endpoint }?.id
        await self.confirm(over: &connection)
    }

    /// Adds the partitions of a shared view to a view of the brokers alone.
    mutating func adopt(_ shared: Result<IndexedView, ViewDoubt>) {
        switch shared {
        case .success(let all):
            let part = all.part(of: self.own)
            (self.view.topics, self.view.wholeDigest) = (part.topics, part.wholeDigest)
            (self.view.adding, self.view.eligible) = (part.adding, part.eligible)
        case .failure(let doubt): self.replicationDistrust = doubt.text
        }
    }

    mutating func confirm(over connection: inout KafkaConnection) async {
        for round in 0..<Self.rounds {
            do throws(KafkaProblem) {
                if round > 0 { try await self.queryBrokers(&connection) }
                self.doubt = nil
                self.replicationDistrust = nil
                try await self.queryOtherBrokers()
            } catch {
                self.doubt = "\(error)"
                return
            }
            if self.doubt == nil, self.replicationDistrust == nil { return }
        }
    }

    /// Checks that the quorum leader hears from the broker, because brokers that are cut off together agree with each
    /// other.
    mutating func checkContact(with quorum: DescribeQuorumRequest.Reply) {
        if self.doubt == nil, let own = self.own, self.view.ids.contains(own), quorum.hasLostContact(with: own) {
            self.doubt = "the broker does not follow the controllers' leader, so its metadata may be out of date"
        }
    }

    private var request: MetadataRequest {
        if let known = self.known {
            return MetadataRequest(topics: .all, keepsReplicas: true, known: known)
        }
        return MetadataRequest(topics: self.asksTopics ? .all : .none, member: self.own ?? self.probe.brokerID)
    }

    // MARK: Other brokers

    private mutating func queryOtherBrokers() async throws(KafkaProblem) {
        if !self.hasQuorum, self.view.controller < 0 {
            self.doubt = "the cluster has no controller, so this broker's metadata may be out of date"
            return
        }
        var wanted = self.view.brokers.filter { $0.id != self.own }
        var needed = min(wanted.count, self.own == nil ? 2 : 1)
        if !self.hasQuorum, self.view.controller != self.own {
            guard let controller = self.view.broker(self.view.controller) else {
                self.doubt = "the controller \(self.view.controller) is not among the live brokers"
                return
            }
            try await self.compare(with: controller)
            wanted.removeAll { $0.id == controller.id }
            needed = self.own == nil ? min(wanted.count, 1) : 0
        }
        var failures: [KafkaProblem] = []
        for broker in wanted.prefix(Self.candidates) where needed > 0 {
            do throws(KafkaProblem) {
                try await self.compare(with: broker)
                needed -= 1
            } catch {
                failures.append(error)
            }
        }
        if needed > 0, let failure = failures.first { throw failure }
    }

    private mutating func compare(with broker: KafkaBroker) async throws(KafkaProblem) {
        guard let endpoint = self.probe.locate(broker) else {
            throw KafkaProblem(
                reason: .unexpected("its address '\(broker.host)' with the port \(broker.port) cannot be used"),
                peer: "broker \(broker.id)",
                action: "connect"
            )
        }
        // An unresponsive broker must not use up the next one's time.
        let left = ContinuousClock.now.duration(to: self.deadline)
        var connection = try await self.probe.open(
            endpoint,
            by: ContinuousClock.now + left / 2,
            using: self.prober
        )
        let other = ClusterView(try await connection.ask(self.request))
        let who = "broker \(broker.id) at \(connection.peer) disagrees"
        if let difference = self.view.difference(from: other, comparesControllers: !self.hasQuorum) {
            self.doubt = "\(who): \(difference)"
        } else if self.asksTopics, let difference = self.view.replicationDifference(from: other) {
            self.replicationDistrust = "\(who): \(difference)"
        }
    }
}
