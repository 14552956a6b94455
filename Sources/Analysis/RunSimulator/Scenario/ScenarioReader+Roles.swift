// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunPlan
import RunVocabulary
import RunbookSource
import RunbookYAML

extension ScenarioReader {
    /// Reads one entry of `cluster.roles`, which must be a role of the hosts and not a built-in one.
    func role(_ pair: YAMLPair, of hosts: [Scenario.Host]) -> RoleTraits? {
        let name = pair.key.text
        guard let fields = ScenarioFields(pair.value, what: "the role '\(name)'", keys: .simulatedRole, self.mistakes)
        else {
            return nil
        }
        defer { fields.finish() }
        let isBuiltIn = RoleTraits.builtIn(named: name) != nil
        if isBuiltIn || !hosts.contains(where: { $0.roles.contains(name) }) {
            self.mistakes.report(
                .scenarioContradiction(
                    isBuiltIn ? "the role '\(name)' is built in" : "no node has the role '\(name)'",
                    at: pair.key.span,
                    help: isBuiltIn ? "delete this entry" : "add it to 'roles' of a node, or correct the name"
                )
            )
        }
        return RoleTraits(
            name: name,
            service: fields.text("service"),
            hasQuorum: fields.flag("quorum"),
            isStateless: fields.flag("stateless")
        )
    }

    /// Reports an observer that has no quorum to observe.
    func checkObservers(of cluster: Scenario.Cluster, written nodes: YAMLNode?) {
        let quorums = cluster.roles.filter(\.hasQuorum).map(\.name)
        for host in cluster.hosts where !host.isVoter && !host.roles.contains(where: { quorums.contains($0) }) {
            guard let span = nodes?.pair(host.name.text)?.key.span else {
                continue
            }
            self.mistakes.report(
                .scenarioContradiction(
                    "'\(host.name)' is an observer, but none of its roles is a declared quorum",
                    at: span,
                    help: "add 'roles: { NAME: { quorum: true } }' to the cluster, or delete 'observer'"
                )
            )
        }
    }
}
