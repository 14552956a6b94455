// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import ProbeKafka
import RunPlan
import RunVocabulary

/// Determines which brokers are members, and which are cut off.
extension KafkaObserver {
    /// The time in which a broker finds a new active controller, which lists no brokers at first.
    private static let discoveryTime = Duration.seconds(3)

    /// Returns the servers with their membership, and the quorums' answers.
    func takingMembership(_ checked: [Server]) async -> (servers: [Server], readings: [MemberReading]) {
        let memory = self.runner.kafkaMemory
        let seen = memory.update(self.key) { $0 }
        let closed = checked.filter { $0.isBroker && $0.port != .open }.map(\.name)
        let avoided = seen.cutOff.union(closed)
        let first = await self.memberReadings(avoiding: avoided)
        let answers = await self.identities(of: checked, unlessListedIn: first, as: seen.identities)
        let identities = seen.identities.merging(answers) { $1 }
        memory.update(self.key) { $0.identities = identities }
        let suspects = checked.indices.filter { index in
            checked[index].isBroker && answers[checked[index].name] != nil
                && self.isMember(self.nodes[index], in: first, identities) == false
        }
        // A broker that was starting has registered before it answered, so a second reading lists it.
        var readings = first
        let newSuspects = suspects.map { checked[$0].name }.filter { !seen.cutOff.contains($0) }
        if !newSuspects.isEmpty {
            if newSuspects.contains(where: { identities[$0]?.isKRaft == true }) {
                try? await Task.sleep(for: min(Self.discoveryTime, self.timeout.duration / 4))
            }
            readings = await self.memberReadings(avoiding: avoided.union(newSuspects))
        }
        var servers = checked
        for index in servers.indices where servers[index].isBroker {
            servers[index].take(
                isMember: self.isMember(self.nodes[index], in: readings, identities),
                answers: suspects.contains(index),
                wasCutOff: seen.cutOff.contains(checked[index].name)
            )
        }
        return (servers, readings)
    }

    /// Adds the brokers that the active KRaft controller has not fenced, which a member's metadata shows.
    func addingUnfenced(to servers: [Server], _ source: (state: ClusterState, probe: KafkaProbe)?) -> [Server] {
        guard let source, source.state.isKRaft,
            servers.contains(where: { $0.isMember == true && $0.id == source.probe.brokerID })
        else {
            return servers
        }
        let unfenced = Set(source.state.brokers.map(\.id))
        var servers = servers
        for index in servers.indices where servers[index].isMember == false {
            if let id = servers[index].id, unfenced.contains(id) {
                servers[index].take(isMember: true, answers: false, wasCutOff: false)
            }
        }
        return servers
    }

    /// Asks the brokers that are not known as members for their cluster, which also shows that they answer.
    private func identities(
        of servers: [Server],
        unlessListedIn readings: [MemberReading],
        as known: [NodeName: ClusterIdentity]
    ) async -> [NodeName: ClusterIdentity] {
        guard readings.contains(where: { $0.list != nil }) else {
            return [:]
        }
        let open: [Node] = zip(self.nodes, servers).filter { $1.isBroker && $1.port == .open && $1.id != nil }.map(\.0)
        let asked = open.filter { known[$0.name] == nil || self.isMember($0, in: readings, known) != true }
        let answers: [ClusterIdentity?] = await self.each(asked.indices) { await self.identity(of: asked[$0]) }
        var found: [NodeName: ClusterIdentity] = [:]
        for (node, answer) in zip(asked, answers) {
            found[node.name] = answer
        }
        return found
    }

    /// Only the quorum of a broker's own cluster counts; one that was never seen belongs to the cluster of its site.
    private func isMember(
        _ broker: Node,
        in readings: [MemberReading],
        _ identities: [NodeName: ClusterIdentity]
    ) -> Bool? {
        guard let id = broker.id.flatMap({ Int32(exactly: $0) }) else {
            return nil
        }
        let lists: [MemberList]
        if let cluster = identities[broker.name] {
            lists = readings.compactMap(\.list).filter { $0.cluster == cluster }
        } else {
            lists = readings.filter { $0.site == self.site(of: broker) }.compactMap(\.list)
        }
        return lists.isEmpty ? nil : lists.contains { $0.ids.contains(id) }
    }
}
