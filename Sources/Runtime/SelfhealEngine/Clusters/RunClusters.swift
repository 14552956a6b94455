// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunActions
import RunCore
package import RunPlan
package import RunStorage
package import RunVocabulary
package import SelfhealConfiguration

/// The clusters of a run, stored beside it so that listings need not read its inventory.
///
/// Nothing is stored for a run in the default cluster alone.
package struct RunClusters: Hashable, Sendable, Codable {
    /// The ``Inventory/home`` of the run's own cluster.
    package var home: String?
    /// The homes of the clusters that a run across clusters selects from, including its own; `nil` for other runs.
    var selected: [String?]?
    /// The other clusters, if the run is in a default cluster without nodes; it may concern any of them.
    private var others: [String]?

    /// The clusters of a run in the default cluster alone.
    package init() {}

    package init(of binding: RunBinding) {
        self.home = binding.inventory.home
        guard binding.inventory.members != nil else {
            if self.home == nil, binding.inventory.nodes.isEmpty {
                self.others = binding.inventory.clusters?.map(\.name)
            }
            return
        }
        let nodes =
            binding.plan.selectedNodes(parameters: binding.parameters, in: binding.inventory)
            + PlanPreview(of: binding).steps.flatMap { $0.targets?.candidates ?? [] }
        self.selected = binding.inventory.homes(of: nodes)
    }

    /// The homes of the clusters whose freezes it obeys.
    package var homes: [String?] {
        self.owners + (self.others ?? []).map(Optional.some)
    }

    /// The homes of the clusters that list it, and whose permissions apply to it.
    package var owners: [String?] {
        self.selected ?? [self.home]
    }

    /// The monitor that drives the run.
    package var scope: MonitorScope {
        self.selected == nil ? .cluster(self.home) : .spanning
    }

    /// Returns the names of all its clusters.
    package func names(in configuration: SelfhealConfiguration) -> [String] {
        let main = configuration.clusters[0]
        // A default cluster without nodes exists only as the owner of such runs.
        let shown = self.owners.filter { $0 != nil || !main.nodes.isEmpty || self.owners.count == 1 }
        return shown.map { $0 ?? main.clusterName }
    }

    /// Returns the field `clusters` of a run's JSON, which is omitted if there is only one cluster.
    package func json(in configuration: SelfhealConfiguration) -> [JSONMember] {
        let names = self.names(in: configuration).map(JSON.string)
        return configuration.hasSeveralClusters || self != Self() ? [JSONMember("clusters", .array(names))] : []
    }

    /// Returns the homes of the clusters that an action changes.
    ///
    /// An action without a node, such as a local command, may change any of the run's clusters.
    func homes(changedBy act: Action, in inventory: Inventory) -> [String?] {
        let nodes = self.selected == nil ? [] : act.changedNodes(in: inventory)
        return nodes.isEmpty ? self.homes : nodes.map(\.cluster)
    }

    private enum CodingKeys: String, CodingKey {
        case home = "home"
        case selected = "selected"
        case others = "others"
    }
}

extension RunBinding {
    /// The runbook's locks under their stored names, in the run's own cluster and in each one that it may change.
    package var clusterLocks: [PlanLock] {
        var homes = [self.inventory.home]
        if self.inventory.members != nil, !self.plan.locks.isEmpty {
            let changes = PlanPreview(of: self).steps.filter { $0.state.action.acting?.effect.isMutating ?? false }
            // The host of a request is known only when it is sent.
            let isOpen = changes.contains { step in
                if case .request = step.state.action { true } else { step.targets == nil }
            }
            let nodes = changes.flatMap { $0.targets?.candidates ?? [] }
            homes = isOpen ? RunClusters(of: self).homes : self.inventory.homes(of: nodes)
        }
        let locks = self.locks
        return homes.flatMap { home in
            locks.map { PlanLock(name: MonitorScope.cluster(home).stored($0.name), wait: $0.wait, sharing: $0.sharing) }
        }
    }
}

extension SelfhealConfiguration {
    /// Refuses a plan that would select its nodes from an undeclared cluster; `nil` is an ad-hoc command.
    package func requireDeclaredCluster(for plan: Plan?) throws(ControlFailure) {
        if self.isUndeclared, plan?.selectsOwnNodes ?? true {
            throw ControlFailure(
                .invalid,
                "name the cluster: one of \(self.declaredClusters.joined(separator: ", "))",
                help: "add --cluster NAME; there is no default cluster, because 'cluster' lists no nodes"
            )
        }
    }

    /// Returns the names of a run's clusters, in each of which a caller needs a permission to act on the run.
    package func clusterNames(of binding: RunBinding) -> [String] {
        RunClusters(of: binding).names(in: self)
    }
}

extension Inventory {
    /// Returns the homes of the nodes' clusters and of this one, in order.
    fileprivate func homes(of nodes: [NodeName]) -> [String?] {
        Set(nodes.compactMap { self[$0] }.map(\.cluster) + [self.home]).sorted { $0 ?? "" < $1 ?? "" }
    }
}

extension Store {
    package func clusters(ofRun run: String) async throws -> RunClusters {
        try await self.value(for: StateKeys.clusters(ofRun: run)) ?? RunClusters()
    }
}

extension Engine {
    /// Returns the runs whose own cluster has this home.
    package func runs(_ runs: [RunSummary], inCluster home: String?) async throws -> [RunSummary] {
        var own: [RunSummary] = []
        for run in runs where try await self.store.clusters(ofRun: run.id).home == home {
            own.append(run)
        }
        return own
    }

    /// Returns the runs that a monitor is responsible for; the default cluster's also gets those of removed clusters.
    package func runs(_ runs: [RunSummary], of scope: MonitorScope) async throws -> [RunSummary] {
        let scopes = self.configuration.monitorScopes
        guard scopes.count > 1 else {
            return runs
        }
        var own: [RunSummary] = []
        for run in runs {
            let owner = try await self.store.clusters(ofRun: run.id).scope
            if (scopes.contains(owner) ? owner : .main) == scope {
                own.append(run)
            }
        }
        return own
    }

    /// Returns the reason that one of these locks is unavailable, or `nil`.
    package func conflict(over locks: [PlanLock]) async throws -> String? {
        try await self.locks.conflict(over: locks)
    }
}
