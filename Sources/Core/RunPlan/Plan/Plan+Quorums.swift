// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension Plan {
    /// The roles that this runbook or a called one lists in `assume.quorums`.
    package var assumedQuorums: Set<String> {
        var names = Set(self.assumptions?.quorums ?? [])
        for region in self.regions {
            for state in region.states {
                if case .call(let call) = state.action {
                    names.formUnion(call.quorums ?? [])
                }
            }
        }
        return names
    }

    /// Returns a site's roles with those that the plan declares as quorums, or `nil` if there are none.
    package func roles(configured: [RoleTraits]?) -> [RoleTraits]? {
        let known = configured ?? []
        let added = self.assumedQuorums.subtracting((RoleTraits.builtIn + known.filter(\.hasQuorum)).map(\.name))
        guard !added.isEmpty else {
            return configured
        }
        let quorums = added.map { name in
            let role = known.first { $0.name == name }
            return RoleTraits(
                name: name,
                service: role?.service,
                monitor: role?.monitor,
                hasQuorum: true,
                isStateless: role?.isStateless == true
            )
        }
        return (known.filter { !added.contains($0.name) } + quorums).sorted { $0.name < $1.name }
    }
}
