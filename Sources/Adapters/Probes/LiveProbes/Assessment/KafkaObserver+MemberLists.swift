// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import ProbeZooKeeper
import RunPlan
import RunVocabulary

/// The brokers that one quorum lists.
struct MemberList: Sendable {
    let cluster: ClusterIdentity
    let ids: Set<Int32>
    /// The last record that a KRaft quorum has committed.
    var committed: QuorumPosition?
}

/// The answer of the quorum in one site.
struct MemberReading: Sendable {
    let site: String
    let result: Result<MemberList, MembershipGap>

    var list: MemberList? { try? self.result.get() }
    var gap: MembershipGap? { if case .failure(let gap) = self.result { gap } else { nil } }
}

/// Reads the members from ZooKeeper, or from the active controller.
extension KafkaObserver {
    /// The time after which a second server is asked beside the first.
    private static let patience = Duration.milliseconds(500)
    private static let zooKeeperLimit = 5
    private static let brokerLimit = 3

    /// Returns the datacenter of a node if each datacenter may have a cluster of its own.
    func site(of node: Node) -> String {
        self.inventory.home == nil ? node.datacenter : ""
    }

    /// Asks the quorum of each site once, through brokers other than those in `avoided` if it can.
    func memberReadings(avoiding avoided: Set<NodeName>) async -> [MemberReading] {
        let brokers = self.nodes.filter { $0.has(.kafkaBroker) }
        let members = brokers.isEmpty ? [] : self.nodes.filter { $0.has(.zookeeper) }
        let mayBeKRaft = members.isEmpty || self.nodes.contains { $0.has(.kraftController) }
        let ordered = brokers.filter { !avoided.contains($0.name) } + brokers.filter { avoided.contains($0.name) }
        let ensembles = self.bySite(members)
        let groups = ensembles + self.bySite(mayBeKRaft ? ordered : [])
        return await self.each(groups.indices) { index in
            let (site, nodes) = groups[index]
            if index < ensembles.count {
                return MemberReading(site: site, result: self.checked(await self.registrations(in: nodes)))
            }
            return MemberReading(site: site, result: self.checked(await self.contacts(through: nodes)))
        }
    }

    private func bySite(_ nodes: [Node]) -> [(site: String, nodes: [Node])] {
        let groups = Dictionary(grouping: nodes) { self.site(of: $0) }
        return groups.sorted { $0.key < $1.key }.map { (site: $0.key, nodes: $0.value) }
    }

    private var configuredID: String? {
        self.nodes.first { $0.has(.kafkaBroker) }.flatMap { LiveProbeRunner.clusterID(in: self.inventory, beside: $0) }
    }

    private func checked(_ result: Result<MemberList, MembershipGap>) -> Result<MemberList, MembershipGap> {
        guard case .success(let list) = result, let found = list.cluster.clusterID, let expected = self.configuredID,
            found != expected
        else {
            return result
        }
        return .failure(.otherCluster)
    }

    private func registrations(in members: [Node]) async -> Result<MemberList, MembershipGap> {
        let timeout = Milliseconds(self.timeout.count / 4)
        let probes = members.compactMap { ZooKeeperProbe(of: $0, in: self.inventory, timeout: timeout) }
        let answer: BrokerRegistrations? = await Self.ask(
            inTurn: Array(probes.prefix(Self.zooKeeperLimit)),
            patience: Self.patience,
            read: { await $0.registrations(using: self.runner.prober) },
            until: { $0.isConclusive }
        )
        switch answer {
        case .found(let clusterID, let ids)?:
            return .success(MemberList(cluster: ClusterIdentity(clusterID: clusterID, isKRaft: false), ids: ids))
        case .missing(let path)?: return .failure(.missingZnode(path))
        case .forbidden(let error)?: return .failure(.forbidden(error.description))
        case .failed(let error)?: return .failure(.unreadable("ZooKeeper cannot be read: \(error)"))
        case nil: return .failure(.noQuorumConfigured)
        }
    }

    private func contacts(through brokers: [Node]) async -> Result<MemberList, MembershipGap> {
        let answer: Result<MemberList, MembershipGap>? = await Self.ask(
            inTurn: Array(brokers.prefix(Self.brokerLimit)),
            patience: Self.patience,
            read: { await self.contacts(beside: $0) },
            until: { (try? $0.get()) != nil }
        )
        return answer ?? .failure(.noQuorumConfigured)
    }

    /// The broker names its cluster, and forwards the question if no controller can be asked directly.
    private func contacts(beside broker: Node) async -> Result<MemberList, MembershipGap> {
        let timeout = Milliseconds(self.timeout.count / 4)
        guard let probe = try? self.runner.probe(of: broker, asking: [.metadata], in: self.inventory, timeout) else {
            return .failure(.unreadable("\(broker.name) has no port 'broker', or the Kafka password is unavailable"))
        }
        let cluster = await self.identity(of: broker) ?? ClusterIdentity(clusterID: probe.clusterID, isKRaft: true)
        guard cluster.isKRaft else {
            return .failure(.noQuorumConfigured)
        }
        switch await probe.contacts(of: cluster.clusterID, using: self.runner.prober) {
        case .found(let ids, let epoch, let end):
            let committed = end > 0 ? QuorumPosition.record(epoch: Int64(epoch), offset: end - 1) : nil
            return .success(MemberList(cluster: cluster, ids: ids, committed: committed))
        case .unknown(let reason): return .failure(.unreadable(reason))
        }
    }

    /// Returns the cluster that a broker names as its own, or `nil` if it does not answer.
    func identity(of broker: Node) async -> ClusterIdentity? {
        let timeout = Milliseconds(self.timeout.count / 6)
        let probe = try? self.runner.probe(of: broker, asking: [.metadata], in: self.inventory, timeout)
        return await probe?.identity(using: self.runner.prober)
    }
}
