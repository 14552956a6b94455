// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
package import RunPlan
package import RunVocabulary

/// The reason that the quorum does not say whether a broker is a member.
package enum MembershipGap: Error, Hashable, Sendable {
    case noBrokerID
    case noQuorumConfigured
    case otherCluster
    case missingZnode(String)
    /// An ACL forbids the read, with the probe's words.
    case forbidden(String)
    /// The quorum is lost or cannot be asked, with the probe's words.
    case unreadable(String)
}

extension LiveProbeRunner {
    /// Returns the brokers with an open port in a node's cluster whose membership is unknown, each with the reason.
    package func membershipGaps(
        beside node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [NodeName: MembershipGap] {
        let nodes = Self.servers(beside: node, in: inventory).flatMap(\.servers)
        let observer = KafkaObserver(runner: self, inventory: inventory, nodes: nodes, timeout: timeout)
        let (servers, readings) = await observer.takingMembership(await observer.checkPorts())
        var gaps: [NodeName: MembershipGap] = [:]
        for (broker, server) in zip(nodes, servers)
        where server.isBroker && server.port == .open && server.isMember == nil {
            let own = readings.filter { $0.site == observer.site(of: broker) }
            let gap: MembershipGap = (own.isEmpty ? readings : own).compactMap(\.gap).first ?? .otherCluster
            gaps[server.name] = server.id == nil ? MembershipGap.noBrokerID : gap
        }
        return gaps
    }
}
