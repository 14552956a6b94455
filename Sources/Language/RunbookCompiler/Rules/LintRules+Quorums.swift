// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

extension LintRules {
    /// The roles and selections whose nodes count towards one majority.
    struct Quorum {
        let roles: Set<String>
        let members: Set<String>
        /// The service that only its members run, so that a command on it identifies them.
        let service: String?
        let isBuiltIn: Bool
    }

    /// Kafka's quorum, which is ZooKeeper or the KRaft controllers, and then each declared one.
    var quorums: [Quorum] {
        let kafka = Quorum(
            roles: Set(RoleTraits.quorumNames),
            members: Set(RoleTraits.quorumNames.flatMap(self.selections(ofRole:))),
            service: RoleTraits.zookeeper.service,
            isBuiltIn: true
        )
        let declared = self.declaredQuorums.map {
            Quorum(roles: [$0.name], members: self.selections(ofRole: $0.name), service: $0.service, isBuiltIn: false)
        }
        return [kafka] + declared
    }

    /// The selections whose nodes form a cluster: Kafka's, and the members of declared quorums.
    var clusterMembers: Set<String> {
        Set((RoleTraits.builtIn + self.declaredQuorums).map(\.name).flatMap(self.selections(ofRole:)))
    }

    /// The configured quorums, and then those that the runbook assumes.
    static func declaredQuorums(of plan: Plan, configured: [RoleTraits]) -> [RoleTraits] {
        let quorums = configured.filter(\.hasQuorum)
        let known = (RoleTraits.builtIn + quorums).map(\.name)
        let assumed = (plan.assumptions?.quorums ?? []).filter { !known.contains($0) }
        return quorums + assumed.map { RoleTraits(name: $0, service: nil, hasQuorum: true) }
    }
}
