// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// The word of the broker that is looked at, and of others who must say the same before it counts.
///
/// Through ZooKeeper's time the controller knows best, so it is heard; the controller itself needs one other. Where controllers are a quorum
/// of their own, one other broker has to agree, and their leader must have heard from the broker. A broker that is the only one alive
/// is believed: it could know of the others' end from the controller alone.
struct MetadataCrossCheck {
    /// A change that is under way when the views are taken looks like a contradiction once, and hardly twice.
    private static let rounds = 2
    /// Others that are tried until one answers.
    private static let candidates = 3

    let probe: KafkaProbe
    let asksTopics: Bool
    let deadline: ContinuousClock.Instant
    let prober: SocketProber
    private(set) var view: ClusterView
    /// Why nothing that the broker says about the cluster can be believed.
    private(set) var doubt: String?
    /// Why what it says about partitions cannot be believed, though the rest can.
    private(set) var replicationDoubt: String?
    /// Which of the brokers is looked at, if known.
    var own: Int32?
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

    mutating func hear(_ connection: inout KafkaConnection) async throws(KafkaProblem) {
        self.hasQuorum = connection.hasControllerQuorum
        self.view = ClusterView(try await connection.ask(self.request))
    }

    mutating func confirm(over connection: inout KafkaConnection) async {
        for round in 0..<Self.rounds {
            do throws(KafkaProblem) {
                if round > 0 { try await self.hear(&connection) }
                self.doubt = nil
                self.replicationDoubt = nil
                try await self.hearOthers()
            } catch {
                self.doubt = "\(error)"
                return
            }
            if self.doubt == nil, self.replicationDoubt == nil { return }
        }
    }

    /// Brokers that are cut off from the controllers together agree with one another, so the leader has the last word.
    mutating func checkContact(with quorum: DescribeQuorumRequest.Reply) {
        if self.doubt == nil, let own = self.own, self.view.ids.contains(own), quorum.hasLostContact(with: own) {
            self.doubt = "the broker does not follow the controllers' leader, so its metadata may be out of date"
        }
    }

    private var request: MetadataRequest {
        MetadataRequest(topics: self.asksTopics ? .all : .none, member: self.own ?? self.probe.brokerID)
    }

    // MARK: Others

    private mutating func hearOthers() async throws(KafkaProblem) {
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
                reason: .stranger("its address '\(broker.host)' with the port \(broker.port) cannot be used"),
                peer: "broker \(broker.id)",
                action: "connect"
            )
        }
        // One that is silent must not use up the time of the next.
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
            self.replicationDoubt = "\(who): \(difference)"
        }
    }
}
